// What only Drizzle 1 needs. It compiles against the types of 0.45, so it declares the few that it uses.
import { drizzle as proxy, SQLiteProxyTransaction, SqliteRemoteDatabase } from "drizzle-orm/sqlite-proxy";
import type { Connection, Query, Work } from "./drizzle-connection.js";
import { nested, type Result, rowsOf, unnested } from "./drizzle-values.js";
import type { WriteOptions } from "./options.js";
import type { Tx } from "./transaction.js";

interface Session {
  dialect: { codecs: Codecs };
  relations: unknown;
}

interface Codecs {
  codecsOf(column: Column, type?: string): { normalize?: unknown };
}

interface Column {
  columnType: string;
  codec?: string;
  mapFromJsonValue?: unknown;
  jsonSelectIdentifier?: unknown;
}

interface Wanted {
  method: string;
  rowMode?: string | undefined;
}

type Open = (executors: object, config: object) => { session: Session };
type Class = new (...args: unknown[]) => object;

const forbidJsonb = true;

export function databaseOfVersion1(connection: Connection, config: { codecs?: object }): unknown {
  const executors = {
    ...executorsOf(connection),
    batch: async (queries: (Query & Wanted)[]) =>
      (await connection.batch(queries)).map((result, i) => answerOf(result, queries[i] as Wanted)),
  };
  const { session } = (proxy as unknown as Open)(executors, { ...config, codecs: { ...codecs(), ...config.codecs } });
  const { dialect, relations } = session;
  includeCustomTypes(dialect.codecs);
  const databaseOf = (tx: Tx): unknown => {
    const own = Object.assign(Object.create(session), { client: executorsOf(connection, tx) });
    const db = new (SQLiteProxyTransaction as Class)("async", dialect, own, relations, 0, forbidJsonb);
    return Object.assign(db, { transaction: (inner: Work) => tx.nested((part) => inner(databaseOf(part))) });
  };
  Object.assign(session, {
    transaction: (work: Work, options?: WriteOptions) => connection.transaction((tx) => work(databaseOf(tx)), options),
  });
  return new (SqliteRemoteDatabase as Class)("async", dialect, session, relations, forbidJsonb);
}

function executorsOf(connection: Connection, tx?: Tx) {
  const executor = (method: string) => async (sql: string, params: unknown[], rowMode?: string) =>
    answerOf(await connection.one({ sql, params }, tx), { method, rowMode });
  return { all: executor("all"), get: executor("get"), run: executor("run") };
}

function answerOf(result: Result, { method, rowMode }: Wanted): unknown {
  const arrays = rowsOf(result);
  if (method === "run") return { changes: result.changes };
  const asObject = (row: unknown[]) => Object.fromEntries(result.columns.map(({ name }, i) => [name, row[i]]));
  const rows = rowMode === "object" ? arrays.map(asObject) : arrays;
  return method === "get" ? rows[0] : rows;
}

const textOf = (value: unknown) => (value instanceof Uint8Array ? new TextDecoder().decode(value) : String(value));

/** Drizzle 1 leaves it to the driver to read its own column types. */
const decoders: Record<string, (value: unknown) => unknown> = {
  integer: (value) => value,
  "integer:boolean": (value) => Number(value) === 1,
  "integer:timestamp": (value) => new Date(Number(value) * 1000),
  "integer:timestamp_ms": (value) => new Date(Number(value)),
  numeric: String,
  "numeric:number": Number,
  "numeric:bigint": (value) => BigInt(textOf(value)),
  blob: (value) => globalThis.Buffer?.from(value as Uint8Array) ?? value,
  "blob:json": (value) => JSON.parse(textOf(value)),
  "blob:bigint": (value) => BigInt(textOf(value)),
  "text:json": (value) => JSON.parse(textOf(value)),
};

function codecs(): object {
  const entries = Object.entries(decoders).map(([type, normalize]) => [
    type,
    { normalize, castInJson: nested, normalizeInJson: (text: string) => normalize(unnested(text)) },
  ]);
  return Object.fromEntries(entries);
}

/** A custom type keeps its values in nested rows too, unless it has its own way there. */
function includeCustomTypes(all: Codecs): void {
  const codecsOf = all.codecsOf.bind(all);
  all.codecsOf = (column, type) => {
    const found = codecsOf(column, type);
    if (column.mapFromJsonValue || column.jsonSelectIdentifier) {
      return { ...found, castInJson: undefined, normalizeInJson: found.normalize };
    }
    const hasNone = column.columnType === "SQLiteCustomColumn" && !(type ?? column.codec);
    return hasNone ? codecsOf(column, "integer") : found; // that changes no value
  };
}
