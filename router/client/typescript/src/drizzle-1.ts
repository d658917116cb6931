// What only Drizzle 1 needs. It compiles against the types of 0.45, so it declares the few that it uses.
import { type SQL, type SQLChunk, sql } from "drizzle-orm";
import { drizzle as proxy, SQLiteProxyTransaction, SqliteRemoteDatabase } from "drizzle-orm/sqlite-proxy";
import type { Connection, Query, Work } from "./drizzle-connection.js";
import { fromTyped, nested, type Result, rowsOf, unnested, withType } from "./drizzle-values.js";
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

export function databaseOfVersion1(connection: Connection, config: { codecs?: object }): unknown {
  const executors = {
    ...executorsOf(connection),
    batch: async (queries: (Query & Wanted)[]) =>
      (await connection.batch(queries)).map((result, i) => answerOf(result, queries[i] as Wanted)),
  };
  const { session } = (proxy as unknown as Open)(executors, { ...config, codecs: { ...codecs(), ...config.codecs } });
  const { dialect, relations } = session;
  keepNestedValues(dialect, connection.hasTypedExpressions());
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
    { normalize, normalizeInJson: normalize },
  ]);
  return Object.fromEntries(entries);
}

/** Encodes nested rows in a SELECT around Drizzle's own. Inside of that, ORDER BY would find the encoded values. */
function keepNestedValues(dialect: Dialect, hasTypes: boolean): void {
  const collect = dialect.collectRelationalQuery.bind(dialect);
  dialect.collectRelationalQuery = (level, chunks) => {
    if (!level.nested) return collect(level, chunks);
    const config = level.queryConfig === true ? {} : level.queryConfig;
    // Without an OFFSET, SQLite merges both SELECTs, and evaluates an extra each time that nested names it.
    const queryConfig = { ...config, limit: config?.limit ?? sql`-1`, offset: config?.offset ?? sql`0` };
    const rows: SQLChunk[] = [];
    const selection = collect({ ...level, queryConfig }, rows);
    const cells = selection.map((item) => encoded(item, hasTypes));
    chunks.push(sql`select ${sql.join(cells, sql`, `)} from (${sql.join(rows)})`);
    return selection.map((item) => withDecoding(item, hasTypes));
  };
}

/** Relations are JSON already, and a custom type may have its own way to read that. */
function staysJson({ fieldType, field, subqueryDecoder }: Selected): boolean {
  const decoder = subqueryDecoder ?? field.decoder ?? field.sql?.decoder ?? field;
  return fieldType === "Nested" || Boolean(decoder.mapFromJsonValue);
}

/** A column's own decoder knows its type. Only the node knows that of an extra. */
function encodingOf(item: Selected, hasTypes: boolean) {
  const isExtra = item.fieldType !== "Column";
  return hasTypes && isExtra ? { encode: withType, decode: fromTyped } : { encode: nested, decode: unnested };
}

function encoded(item: Selected, hasTypes: boolean): SQL {
  const { encode } = encodingOf(item, hasTypes);
  const name = sql.identifier(item.key);
  return sql`${staysJson(item) ? name : encode(name)} as ${name}`;
}

function withDecoding(item: Selected, hasTypes: boolean): Selected {
  if (staysJson(item)) return item;
  const { codec = (value) => value } = item;
  const { decode } = encodingOf(item, hasTypes);
  return { ...item, codec: (text) => codec(decode(text as string)) };
}
