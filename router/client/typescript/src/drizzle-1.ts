// What only Drizzle 1 needs. It compiles against the types of 0.45, so it declares the few that it uses.
import { type SQL, type SQLChunk, sql } from "drizzle-orm";
import { drizzle as proxy, SQLiteProxyTransaction, SqliteRemoteDatabase } from "drizzle-orm/sqlite-proxy";
import type { Connection, Query, Work } from "./drizzle-connection.js";
import { runWork } from "./drizzle-transaction.js";
import { fromTyped, type Result, rowsOf, withType } from "./drizzle-values.js";
import type { WriteOptions } from "./options.js";
import type { Tx } from "./transaction.js";

interface Session {
  dialect: Dialect;
  relations: unknown;
}

interface Dialect {
  /** Appends the SELECT of one level of a relational query to chunks. */
  collectRelationalQuery(level: Level, chunks: SQLChunk[]): Selected[];
}

interface Level {
  nested?: boolean;
  queryConfig?: true | { limit?: unknown; offset?: unknown };
}

interface Selected {
  key: string;
  fieldType: string;
  field: Decoder & { decoder?: Decoder; sql?: { decoder: Decoder } };
  subqueryDecoder?: Decoder;
  codec?: (value: unknown) => unknown;
}

interface Decoder {
  mapFromJsonValue?: unknown;
}

interface Wanted {
  method: string;
  rowMode?: string | undefined;
}

type Open = (executors: object, config: object) => { session: Session };
type Class = new (...args: unknown[]) => object;

const forbidJsonb = true;

export function databaseOfVersion1(connection: Connection, config: { codecs?: object; cache?: object }): unknown {
  if (config.cache) console.warn("lockstep: version 1 of Drizzle has no cache for this kind of driver, so it is off");
  const executors = {
    ...executorsOf(connection),
    batch: async (queries: (Query & Wanted)[]) =>
      (await connection.batch(queries)).map((result, i) => answerOf(result, queries[i] as Wanted)),
  };
  const { session } = (proxy as unknown as Open)(executors, { ...config, codecs: { ...codecs(), ...config.codecs } });
  const { dialect, relations } = session;
  if (!dialect.collectRelationalQuery) {
    throw new Error("lockstep: the driver doesn't know this version of Drizzle: install 0.45, or 1.0.0-rc.6 or later");
  }
  keepNestedValues(dialect);
  const open = (tx: Tx) => {
    const own = Object.assign(Object.create(session), { client: executorsOf(connection, tx) });
    return new (SQLiteProxyTransaction as Class)("async", dialect, own, relations, 0, forbidJsonb);
  };
  Object.assign(session, {
    transaction: (work: Work, options?: WriteOptions) =>
      connection.transaction((tx) => runWork(tx, work, open), options),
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
    { normalize, normalizeInJson: normalize },
  ]);
  return Object.fromEntries(entries);
}

/** Encodes nested rows in a SELECT around Drizzle's own. Inside of that, ORDER BY would find the encoded values. */
function keepNestedValues(dialect: Dialect): void {
  const collect = dialect.collectRelationalQuery.bind(dialect);
  dialect.collectRelationalQuery = (level, chunks) => {
    if (!level.nested) return collect(level, chunks);
    const config = level.queryConfig === true ? {} : level.queryConfig;
    // Without an OFFSET, SQLite merges both SELECTs, and may evaluate an extra again for the order.
    const queryConfig = { ...config, limit: config?.limit ?? sql`-1`, offset: config?.offset ?? sql`0` };
    const rows: SQLChunk[] = [];
    const selection = collect({ ...level, queryConfig }, rows);
    const cells = selection.map(encoded);
    chunks.push(sql`select ${sql.join(cells, sql`, `)} from (${sql.join(rows)})`);
    return selection.map(withDecoding);
  };
}

/** Relations are JSON already, and a custom type may have its own way to read that. */
function staysJson({ fieldType, field, subqueryDecoder }: Selected): boolean {
  const decoder = subqueryDecoder ?? field.decoder ?? field.sql?.decoder ?? field;
  return fieldType === "Nested" || Boolean(decoder.mapFromJsonValue);
}

function encoded(item: Selected): SQL {
  const name = sql.identifier(item.key);
  return sql`${staysJson(item) ? name : withType(name)} as ${name}`;
}

function withDecoding(item: Selected): Selected {
  if (staysJson(item)) return item;
  const { codec = (value) => value } = item;
  return { ...item, codec: (text) => codec(fromTyped(text as string)) };
}
