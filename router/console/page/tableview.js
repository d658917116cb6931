// A view of a table: its filters, order and page as the address has them, and the scan that reads it.

import { call, path, Refused } from "./api.js";
import { Unreadable } from "./cells.js";
import { to } from "./dom.js";
import { read, write } from "./exact.js";
import { conditionsOf, expression } from "./filters.js";
import { typedParams } from "./tableschema.js";

const pageRows = 50;
const searchRequests = 4; // each reads up to half of a query's budget; after them, the user decides whether to go on
export const filterPrefix = "where.";

const wrong = (title, detail, column) => new Refused({ title, code: "invalid", detail, column }, 0);

/** addressOf returns the address of a table with settings. Those that are null or empty are left out. @returns {string} */
export function addressOf(table, settings) {
  const query = String(new URLSearchParams(Object.entries(settings).filter(([, v]) => v)));
  return to("groups", table.group, "tables", table.name) + (query && "?" + query);
}

/** tupleOf reads a key or a position from the address. @returns {unknown[]} */
export function tupleOf(text, columns) {
  try {
    const values = read(text);
    if (Array.isArray(values) && values.length === columns.length) return values;
  } catch {
    // reported below
  }
  throw wrong("The address is not valid", `${text} is no list of values for ${columns.join(", ")}.`);
}

function conditions(table, settings) {
  return [...settings].filter(([name, text]) => name.startsWith(filterPrefix) && text.trim()).flatMap(([setting, text]) => {
    const name = setting.slice(filterPrefix.length), column = table.column(name);
    if (!column) throw wrong("The address is not valid", `It has a filter for ${name}, but ${table.name} has no such column.`);
    try {
      return conditionsOf(column, text);
    } catch (e) {
      throw e instanceof Unreadable ? wrong("The filter is not valid", `${name}: ${e.message}.`, name) : e;
    }
  });
}

/** viewOf chooses the index that gives the wanted order and reads the fewest rows. It throws Refused for settings that don't fit. */
export function viewOf(table, settings) {
  const all = conditions(table, settings), sort = settings.get("sort");
  const equal = c => all.find(x => x.column === c && x.op === "==" && (x.value !== null || table.column(c).optional));
  const orders = table.orders.map(o => {
    const free = o.columns.findIndex(c => !equal(c)), fixed = free < 0 ? o.columns.length : free, columns = o.index ? [...o.columns, ...table.key] : o.columns;
    return { index: o.index, columns, prefix: columns.slice(0, fixed).map(c => equal(c).value), sorts: columns.slice(0, fixed + 1) };
  });
  const order = orders.filter(o => !sort || o.sorts.includes(sort)).sort((a, b) => b.prefix.length - a.prefix.length)[0];
  if (!order) throw wrong("The address is not valid", `No index of ${table.name} sorts by ${sort}.`);
  const [after, before] = ["after", "before"].map(name => settings.get(name) && tupleOf(settings.get(name), order.columns));
  return {
    table, conditions: all, order, after, before: !after && before, descending: settings.get("order") === "desc",
    sort: sort || order.sorts.at(-1), sortable: new Set(orders.flatMap(o => o.sorts)), position: row => write(order.columns.map(c => row[c])),
  };
}

// above returns the smallest value after one, if its type has such a thing. A scan ends before its bound.
function above(value, type) {
  if (type === "string") return value + "\0";
  return /int$/.test(type) && BigInt(value) < 2n ** 63n - 1n ? String(BigInt(value) + 1n) : undefined;
}

/** scanOf returns the query for a view's rows from its page on. For a previous page, they come in reverse. */
export function scanOf({ table, conditions, order, after, before, descending }) {
  const { fields, put, tuple } = typedParams(table), rest = order.columns.slice(order.prefix.length), backwards = descending !== Boolean(before);
  const bound = (...ops) => conditions.find(c => c.column === rest[0] && ops.includes(c.op))?.value;
  const least = bound(">", ">="), most = bound("<="), end = most === undefined ? bound("<") : above(most, table.column(rest[0]).type);
  const range = { from: least === undefined ? [] : [least], to: end === undefined ? [] : [end] };
  if (after || before) range[backwards ? "to" : "from"] = (after || before).slice(order.prefix.length);
  const scan = { table: table.name, index: order.index, order: backwards ? "desc" : undefined, as: "found" };
  if (order.prefix.length) scan.prefix = tuple(order.columns, order.prefix);
  for (const side of ["from", "to"]) if (range[side].length) scan[side] = tuple(rest, range[side]);
  if (conditions.length) scan.where = conditions.map(c => expression(c, table.column(c.column), put)).join(" && ");
  return { steps: [{ scan }], ...fields, return: "found" };
}

/** query reads. Unlike after a transaction, it doesn't matter whether a request without an answer was executed. */
export async function query(group, body, options, signal) {
  try {
    return await call("POST", path("groups", group, "query") + "?" + new URLSearchParams(Object.entries(options).filter(([, v]) => v)), { body, signal });
  } catch (refused) {
    throw refused.problem?.code === "unreachable" ? new Refused({ ...refused.problem, detail: "This node does not answer." }, 0) : refused;
  }
}

/**
 * search reads a view's page. If its result has next, it stopped early; pass the result as earlier to go on.
 * @returns {Promise<{rows: object[], more: boolean, next?: string, read: number, revision: number}>}
 */
export async function search(view, signal, earlier) {
  const body = scanOf(view), edge = write(view.after || view.before || null);
  let { found = [], next, read = 0, revision } = earlier ?? {};
  for (let i = 0; i < searchRequests; i++) {
    const answer = await query(view.table.group, body, { limit: pageRows + 2 - found.length, after: next, explain: Boolean(next || view.conditions.length) }, signal);
    found = [...found, ...answer.result.filter(row => view.position(row) !== edge)]; // a scan starts with the row at its bound
    read += answer.explain?.rows_read ?? answer.result.length;
    revision ??= answer.revision;
    next = found.length > pageRows ? undefined : answer.next;
    if (!next) break;
  }
  const rows = found.slice(0, pageRows);
  return { rows: view.before ? rows.reverse() : rows, more: found.length > pageRows, found, next, read, revision };
}
