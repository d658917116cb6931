// The values between Drizzle and a group: params, and the cells of plain and nested rows.
import { type SQL, type SQLChunk, sql } from "drizzle-orm";
import { shaped } from "./documents.js";
import { Double, parse, stringify } from "./json.js";
import type { Column, StatementResult } from "./sql.js";
import type { Statement } from "./statement.js";

/** Finds words and placeholders. It also matches quotes and comments, so that nothing is found inside them. */
const tokens = /'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]|--.*|\/\*[\s\S]*?\*\/|\?|\w+/g;

/** A write may begin with WITH too. Its keyword is reserved, so it can't be a name. */
export function onlyReads(text: string): boolean {
  const words = text.match(tokens)?.filter((token) => /^\w/.test(token)) ?? [];
  return (
    /^(select|values|with)$/i.test(words[0] ?? "") && !words.some((word) => /^(insert|update|delete)$/i.test(word))
  );
}

/** These may stand between the keyword of a write and its table. */
const beforeTable = /^(or|rollback|abort|replace|fail|ignore|into|from)$/i;

/** Returns the table that a statement writes, if it does. */
export function writtenTable(text: string): string | undefined {
  const words = text.match(tokens)?.filter((token) => !/^(--|\/\*)/.test(token)) ?? [];
  const keyword = words.findIndex((word) => /^(insert|into|update|delete)$/i.test(word));
  if (keyword < 0) return undefined;
  const name = words.slice(keyword + 1).find((word) => !beforeTable.test(word));
  return name && /^\W/.test(name) ? name.slice(1, -1) : name;
}

/** Drizzle doesn't say which column a param is for. As in SQLite's drivers, a number beyond 2^53 is a double. */
const paramOf = (value: unknown) =>
  typeof value === "number" && Number.isFinite(value) && Math.abs(value) > Number.MAX_SAFE_INTEGER
    ? new Double(value)
    : value;

/** Bytes are sent as base64, which SQL would take for text. */
export function statementOf(text: string, given: unknown[]): Statement {
  const params = given.map(paramOf);
  if (!params.some((param) => param instanceof Uint8Array)) return { sql: text, params };
  let next = 0;
  const marked = (token: string) => (token === "?" && params[next++] instanceof Uint8Array ? "bytes(?)" : token);
  return { sql: text.replace(tokens, marked), params };
}

export type Result = StatementResult<unknown[]>;

/** Gives values the forms that SQLite has. */
export function rowsOf({ columns, rows, warnings }: Result): unknown[][] {
  for (const warning of warnings ?? []) console.warn(`lockstep: SQL: ${warning}`);
  return rows.map((row) => row.map((value, i) => plain(value, columns[i]?.type)));
}

function plain(value: unknown, type?: Column["type"]): unknown {
  if (value !== null && type === "json") return stringify(value);
  return typeof value === "boolean" ? Number(value) : value;
}

/**
 * Nested rows travel as JSON, which lacks most types. This encodes a cell with the type that it has in a plain row.
 * The result is a string within the row's JSON, so that Drizzle rounds none of its numbers.
 */
export function withType(cell: SQLChunk): SQL {
  return sql`'' || with_type(${cell})`;
}

/** Returns the value that a plain row has for a result of withType. */
export function fromTyped(text: string): unknown {
  const { type, value } = parse(text) as { type: Column["type"]; value: unknown };
  return plain(shaped(type === "any" ? undefined : type, value), type);
}
