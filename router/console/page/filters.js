// Reads the filter of a column, such as ">= 100", into conditions.

import { readTyped, Unreadable } from "./cells.js";
import { write } from "./exact.js";

/** @typedef {{column: string, op: string, value: unknown}} Condition op is a comparison of the language, or "contains" */

const dayMs = 86400000;

/** conditionsOf throws Unreadable for a filter that doesn't fit its column. @returns {Condition[]} */
export function conditionsOf(column, filter) {
  const [, sign, text] = /^\s*(!=|<=|>=|[=<>])?\s*(.*?)\s*$/s.exec(filter), op = !sign || sign === "=" ? "==" : sign;
  const orders = op !== "==" && op !== "!=", range = !sign && !["string", "json"].includes(column.type) && /^(.+?)\.\.(.+)$/.exec(text);
  if (!text) throw new Unreadable(`a value must follow ${sign}` + (column.type === "string" ? '; the empty text is ""' : ""));
  if (orders && (text === "null" || column.type === "json")) throw new Unreadable(`${text === "null" ? "null" : "JSON"} has no order; use = or !=`);
  if (text === "null") return [{ column: column.name, op, value: null }];
  if (range) return [...compare(column, ">=", range[1]), ...compare(column, "<=", range[2])];
  if (column.type !== "json" && text.startsWith('"')) return compare(column, op, unquoted(text));
  return compare(column, !sign && column.type === "string" && !column.one_of ? "contains" : op, text);
}

function unquoted(text) {
  try {
    return JSON.parse(text);
  } catch {
    throw new Unreadable('expected a text in quotes, as in JSON, such as "a \\"b\\""');
  }
}

function compare(column, op, text) {
  const { name, type } = column;
  const value = readTyped(column, text), is = (op, value) => ({ column: name, op, value });
  if (type !== "timestamp" || text.includes(":")) return [is(op, value)];
  if (op === "!=") throw new Unreadable("!= needs a time as well as a day");
  const next = new Date(Date.parse(value) + dayMs).toISOString(); // a day stands for all of its times
  return { "==": [is(">=", value), is("<", next)], ">": [is(">=", next)], "<=": [is("<", next)] }[op] ?? [is(op, value)];
}

/** exactly returns the filter that finds one value. @returns {string} */
export function exactly(column, value) {
  const plain = typeof value === "string" && column.type !== "json" && /^[\w@.:+-]+$/.test(value) && value !== "null";
  return "=" + (plain ? value : write(value));
}

/** expression returns a condition in the language. Its value goes through put into the params. @returns {string} */
export function expression({ column, op, value }, { type, optional }, put) {
  const field = "row." + column, nullable = optional || type === "json";
  if (value === null) return nullable ? `${field} ${op} null` : String(op === "!=");
  if (op === "==" || op === "!=") return `${field} ${op} ${put(value, type)}`;
  const test = op === "contains" ? `${field}.lowerAscii().contains(${put(value.replace(/[A-Z]/g, c => c.toLowerCase()), type)})` : `${field} ${op} ${put(value, type)}`;
  return nullable ? `${field} != null && ${test}` : test;
}
