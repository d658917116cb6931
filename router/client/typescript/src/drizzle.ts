// Only this entry point needs drizzle-orm, so no other module may import it.
import type { DrizzleConfig } from "drizzle-orm";
import { type BaseSQLiteDatabase, customType } from "drizzle-orm/sqlite-core";
import { drizzle as proxy, type SqliteRemoteDatabase } from "drizzle-orm/sqlite-proxy";
import { LockstepError } from "./errors.js";
import { Group } from "./group.js";
import { Double, stringify } from "./json.js";
import type { StatementResult } from "./sql.js";
import type { Statement } from "./statement.js";

/** The result of a write without returning. */
export interface RunResult {
  /** How many rows it has inserted, updated or deleted. */
  changes: number;
}

export type Database<Schema extends Record<string, unknown> = Record<string, never>> = BaseSQLiteDatabase<
  "async",
  RunResult,
  Schema
> &
  Pick<SqliteRemoteDatabase<Schema>, "batch">;

/** A column of the type timestamp, as a Date. Drizzle's own timestamp modes are for columns of the type int. */
export const timestamp = customType<{ data: Date; driverData: string }>({
  dataType: () => "timestamp",
  toDriver: (date) => date.toISOString(),
  fromDriver: (text) => new Date(text),
});

/** Connects Drizzle to a group. Each write is a transaction, and so is each batch. Reads see all earlier writes. */
export function drizzle<Schema extends Record<string, unknown> = Record<string, never>>(
  group: Group,
  config: DrizzleConfig<Schema> = {},
): Database<Schema> {
  const batch = async (queries: { sql: string; params: unknown[]; method: string }[]) => {
    const statements = queries.map(({ sql, params }) => statementOf(sql, params));
    const { result } = await group.execute<unknown[]>(statements, { arrays: true }).catch((error) => {
      // Awaiting the query again would send it under a new id.
      if (error instanceof LockstepError && error.outcome === "unknown") error.statements = statements;
      throw error;
    });
    return result.map((one, i) => answerOf(one, queries[i]?.method));
  };
  const single = async (sql: string, params: unknown[], method: string) => {
    if (!onlyReads(sql)) return (await batch([{ sql, params, method }]))[0] as Answer;
    const statement = statementOf(sql, params);
    const read = await group.sql<unknown[]>(statement.sql, statement.params, { arrays: true });
    return answerOf({ ...read, changes: 0 }, method);
  };
  const db = proxy(single, batch, withSafeCache(group, config));
  Object.assign((db as unknown as { session: object }).session, {
    // If only its "begin" failed, Drizzle would hide this advice behind "Failed query".
    async transaction() {
      throw new TypeError(
        "Lockstep has no interactive transactions: use db.batch([…]), whose statements take effect together or not at all",
      );
    },
    // Drizzle takes rows as the row of every other get, but would return only its first value here.
    extractRawGetValueFromBatchResult: ({ rows }: Answer) => rows,
  });
  return db as unknown as Database<Schema>;
}

/** Drizzle finds a cached result by its statement alone, so it would give one user another's rows. */
function withSafeCache<Config extends Pick<DrizzleConfig, "cache">>(group: Group, config: Config): Config {
  const { cache } = config;
  if (!cache || !Group.mayChangeCaller(group)) return config;
  console.warn("lockstep: Drizzle's cache is off, because this client's user may change: give it a fixed token");
  const empty: typeof cache = {
    strategy: () => "explicit",
    get: async () => undefined,
    put: async () => {},
    onMutate: (change) => cache.onMutate(change), // other clients may read the same cache
  };
  return { ...config, cache: empty };
}

/** Finds words and placeholders. It also matches quotes and comments, so that nothing is found inside them. */
const tokens = /'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]|--.*|\/\*[\s\S]*?\*\/|\?|\w+/g;

/** A write may begin with WITH too. Its keyword is reserved, so it can't be a name. */
function onlyReads(sql: string): boolean {
  const words = sql.match(tokens)?.filter((token) => /^\w/.test(token)) ?? [];
  return (
    /^(select|values|with)$/i.test(words[0] ?? "") && !words.some((word) => /^(insert|update|delete)$/i.test(word))
  );
}

/** Drizzle doesn't say which column a param is for. As in SQLite's drivers, a number beyond 2^53 is a double. */
const paramOf = (value: unknown) =>
  typeof value === "number" && Number.isFinite(value) && Math.abs(value) > Number.MAX_SAFE_INTEGER
    ? new Double(value)
    : value;

/** Bytes are sent as base64, which SQL would take for text. */
function statementOf(sql: string, given: unknown[]): Statement {
  const params = given.map(paramOf);
  if (!params.some((param) => param instanceof Uint8Array)) return { sql, params };
  let next = 0;
  const marked = (token: string) => (token === "?" && params[next++] instanceof Uint8Array ? "bytes(?)" : token);
  return { sql: sql.replace(tokens, marked), params };
}

type Answer = RunResult & { rows: unknown[] };

/** Gives values the forms that SQLite has. For get, Drizzle wants one row, or undefined although its types deny that. */
function answerOf({ changes, columns, rows, warnings }: StatementResult<unknown[]>, method?: string): Answer {
  for (const warning of warnings ?? []) console.warn(`lockstep: SQL: ${warning}`);
  const plain = (value: unknown, i: number) => {
    if (value !== null && columns[i]?.type === "json") return stringify(value);
    return typeof value === "boolean" ? Number(value) : value;
  };
  const values = rows.map((row) => row.map(plain));
  return { changes, rows: method === "get" ? (values[0] as unknown[]) : values };
}
