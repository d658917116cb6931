// What the pages of a table need to know about it: its columns, orders and references.

import { call, path } from "./api.js";

/**
 * @typedef {{name: string, type: string, optional?: boolean, default?: unknown, sequence?: boolean, computed?: unknown, one_of?: unknown[], renamed_from?: string}} Column
 * @typedef {{name: string, columns: string[], table: string, on_delete?: string}} Reference
 * @typedef {{index?: string, columns: string[]}} Order
 * @typedef {{group: string, name: string, key: string[], columns: Column[], column: (name: string) => Column, orders: Order[], references: Reference[]}} Table
 */

/** tablesOf returns the tables that the caller may read, by name. @returns {Promise<Table[]>} */
export async function tablesOf(group) {
  let all = {};
  try {
    all = (await call("GET", path("groups", group, "tables"), { headers: { Prefer: "order=written" } })).tables ?? {};
  } catch (refused) {
    if (refused.problem?.code !== "not_found") throw refused; // the group has no schema yet
  }
  const names = Object.keys(all).sort(), present = name => names.find(n => all[n].renamed_from === name) ?? name;
  return names.map(name => describe(group, name, all[name], present));
}

function describe(group, name, { key, columns: defined, indexes, references: named }, present) {
  const columns = [...new Set([...key, ...Object.keys(defined)])].map(c => ({ ...defined[c], name: c }));
  const references = [
    ...columns.filter(c => c.references).map(c => ({ name: c.name, columns: [c.name], table: c.references, on_delete: c.on_delete })),
    ...Object.entries(named ?? {}).map(([n, r]) => ({ ...r, name: n })),
  ].map(r => ({ ...r, table: present(r.table) })).sort((a, b) => a.name < b.name ? -1 : 1);
  const complete = Object.entries(indexes ?? {}).filter(([, x]) => x.where === undefined); // the others would hide rows
  const orders = [{ columns: key }, ...complete.map(([index, x]) => ({ index, columns: x.columns }))];
  for (const r of references) { // the schema doesn't list the indexes that references add
    const serves = o => o.columns.length >= r.columns.length && o.columns.slice(0, r.columns.length).every(c => r.columns.includes(c));
    if (!orders.some(serves)) orders.push({ index: "_by_" + r.name, columns: r.columns });
  }
  return { group, name, key, columns, column: c => columns.find(k => k.name === c), orders, references };
}

/** writable returns the columns that aren't computed. @type {(table: Table) => Column[]} */
export const writable = table => table.columns.filter(c => c.computed === undefined);

/** @type {(table: Table, row: object) => unknown[]} */
export const keyOf = (table, row) => table.key.map(c => row[c]);

/** typedParams collects the values of a document, so that none becomes part of an expression. */
export function typedParams(table) {
  const params = {}, types = {};
  const put = (value, type) => {
    if (value === null) return null;
    const name = "p" + Object.keys(params).length;
    params[name] = value;
    types[name] = type;
    return "params." + name;
  };
  return { fields: { params, types }, put, tuple: (columns, values) => values.map((v, i) => put(v, table.column(columns[i]).type)) };
}
