import type { Channel } from "./channel.js";
import { hasCode } from "./errors.js";
import { type CallOptions, pathOf } from "./options.js";
import type { Scalar } from "./shape.js";

/** Where a value is written: a column by its name, or by its position in the key. */
export interface Place {
  table: string;
  column: string | number;
}

type Tables = Record<string, { key?: string[]; columns?: Record<string, { type: Scalar }> }>;

/**
 * The types that a value of JavaScript may stand for, because reads return them in that form or it is exact.
 * Nodes take a whole number for a decimal by themselves, and any other number may have been rounded.
 */
const meanings: Record<string, readonly Scalar[]> = {
  number: ["int", "uint", "double"],
  bigint: ["int", "uint", "double", "decimal"],
  string: ["int", "uint", "decimal", "bytes", "date", "timestamp", "duration"],
};

/** The types of a group's columns. They are unknown until a node refuses a type that was taken from a value. */
export class Columns {
  #tables: Tables = {};

  constructor(private readonly group: string) {}

  /** Returns the column's type if the value may stand for it. */
  typeAt({ table, column }: Place, value: unknown): Scalar | undefined {
    const { key, columns } = this.#tables[table] ?? {};
    const type = columns?.[typeof column === "number" ? (key?.[column] ?? "") : column]?.type;
    return type && meanings[typeof value]?.includes(type) ? type : undefined;
  }

  async load(channel: Channel, options: CallOptions): Promise<void> {
    const get = (route: string) =>
      channel.json<{ tables?: Tables }>({ method: "GET", path: pathOf("groups", this.group, route) }, options);
    // The list needs no right to other tables. Earlier nodes have only the schema.
    const { tables } = await get("tables").catch((error) => {
      if (hasCode(error, "not_found") || hasCode(error, "not_implemented")) return get("schema");
      throw error;
    });
    // A caller who sees fewer tables must not take away those that another one is about to use.
    this.#tables = { ...this.#tables, ...tables };
  }
}
