import { LockstepError, messageOf } from "./errors.js";
import { decode, type Shape } from "./shape.js";

/** A step of the language, such as {get: {table, key, as}}. */
export type Step = Readonly<Record<string, unknown>>;

/** A procedure with its params, or steps. */
export interface QueryDocument {
  procedure?: string;
  params?: object;
  /** The steps as text. */
  body?: string;
  steps?: readonly Step[];
  return?: unknown;
  /** The types of params that JSON doesn't show, such as {"at": "timestamp"}. */
  types?: object;
}

export interface Transaction extends QueryDocument {
  /** The client fills it in. */
  text_types?: unknown;
  id?: string;
  parts?: readonly Part[];
  hold?: string;
  import?: object;
  over?: object;
}

/** What a transaction across groups does in one group. */
export interface Part extends QueryDocument {
  group: string;
  /** Names the result, which expressions in the with of later parts can use. */
  as?: string;
  with?: Record<string, string>;
  barrier?: boolean;
}

export interface Outcome<T = unknown> {
  id: string;
  group: string;
  revision: number;
  status: "committed" | "aborted" | "pending" | "preparing" | "prepared";
  time?: string;
  result: T;
  /** These four describe an abort. */
  code?: string;
  message?: string;
  step?: string;
  source?: { place: string; file?: string; line: number; column?: number }[];
  /** These three belong to transactions across groups. */
  parts?: { group: string; as?: string; revision?: number; result?: unknown }[];
  part?: number;
  expires?: string;
  /** Where `with` has computed with text, in a group of an earlier language. */
  warnings?: string[];
}

export interface QueryResult<T = unknown> {
  revision: number;
  result: T;
  /** The option after for the next page. */
  next?: string;
  /** The steps whose scan ended at its own limit although more rows matched. */
  truncated?: string[];
  explain?: Record<string, unknown>;
}

export type Row = Record<string, unknown> & { _revision: number };

export interface Page<T = Row> {
  revision: number;
  rows: T[];
  next?: string;
}

export interface Shaped {
  /** Decodes the result, the rows or the messages. Without it, large ints and bytes stay strings. */
  shape?: Shape;
}

/** Decodes a value. If that fails for a transaction, the error must still say that it was applied. */
export function shaped<T>(shape: Shape | undefined, value: unknown, applied?: string): T {
  try {
    return shape === undefined ? (value as T) : decode<T>(shape, value);
  } catch (cause) {
    throw unreadable(cause, applied);
  }
}

/** The error for an answer that can't be decoded. applied is the id of its transaction. */
export function unreadable(cause: unknown, applied?: string): LockstepError {
  const outcome = applied === undefined ? "not_applied" : "applied";
  const detail = messageOf(cause);
  return new LockstepError({ code: "unexpected_answer", outcome, retryable: false, id: applied, detail }, { cause });
}

const statuses: unknown[] = ["committed", "aborted", "pending", "preparing", "prepared"];

export const isOutcome = (body: Record<string, unknown>): boolean => statuses.includes(body.status);

export const hasRevision = (body: Record<string, unknown>): boolean =>
  typeof (body.revision ?? body._revision) === "number";
