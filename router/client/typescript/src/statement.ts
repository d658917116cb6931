/** A list for ? and $1, or an object for :name. A Uint8Array is sent as base64, so write bytes(?). */
export type SqlParams = readonly unknown[] | Readonly<Record<string, unknown>>;

/** An INSERT, UPDATE, DELETE or SELECT in a transaction. */
export interface Statement {
  sql: string;
  params?: SqlParams;
  /** The transaction aborts with unexpected_changes unless the statement changes this many rows. */
  expectChanges?: number;
}
