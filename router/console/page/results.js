// Results of queries and transactions, with the columns of rows in the schema's order.

import { write } from "./exact.js";
import { h, number, plural, grid } from "./dom.js";
import { cell } from "./values.js";

const longest = 240; // a value with more characters scrolls
const isObject = v => v !== null && typeof v === "object" && !Array.isArray(v);

/** columnsOf returns a table's columns, key first. @param {object} table @returns {string[]} */
export const columnsOf = table => [...new Set([...table.key, ...Object.keys(table.columns)])];

// layout orders some fields like the table that they are a row of. A result doesn't name its table.
function layout(schema, fields) {
  const fitting = fields.includes("_revision") ? Object.values(schema?.tables ?? {}).filter(t => Object.keys(t.columns).every(c => fields.includes(c))) : [];
  const [table] = fitting.sort((a, b) => Object.keys(b.columns).length - Object.keys(a.columns).length);
  const names = [...new Set([...table ? columnsOf(table) : [], ...fields.filter(f => f !== "_revision"), ...fields])];
  return { names, type: name => table?.columns[name]?.type };
}

function ordered(schema, v) {
  if (Array.isArray(v)) return v.map(one => ordered(schema, one));
  return isObject(v) ? Object.fromEntries(layout(schema, Object.keys(v)).names.map(name => [name, ordered(schema, v[name])])) : v;
}

// literal is a value as JSON, with invisible characters made visible. cell does that for lists.
const literal = v => cell([v]).textContent.slice(1, -1);

// brief is JSON without the quotes around plain names.
function brief(v) {
  if (Array.isArray(v)) return `[${v.map(brief).join(", ")}]`;
  return isObject(v) ? `{${Object.entries(v).map(([name, one]) => `${/^\w+$/.test(name) ? name : brief(name)}: ${brief(one)}`).join(", ")}}` : literal(v);
}

/** named shows a name and its value. @param {object} schema @param {string} name @param {any} v @returns {Element} */
export function named(schema, name, v) {
  if (v === null || typeof v !== "object") return h("code", null, h("b", null, name), " = ", cell(v));
  const all = brief(ordered(schema, v)), words = [h("b", null, name), " = ", Array.isArray(v) && v.length > 3 && `(${plural(v.length, "element")}) `];
  return h("code", { class: all.length > longest && "long", tabindex: all.length > longest && 0 }, words, all);
}

/** result shows a list of rows as a table, and anything else as JSON. @param {object | undefined} schema @param {any} v @returns {Element} */
export function result(schema, v) {
  if (!Array.isArray(v) || !v.length || !v.every(isObject) || !v.some(r => Object.keys(r).length)) {
    return h("pre", { tabindex: 0, role: "group", "aria-label": "Result" }, write(ordered(schema, v), 2));
  }
  const { names, type } = layout(schema, [...new Set(v.flatMap(Object.keys))]);
  return grid(names, v.map(r => names.map(c => cell(Object.hasOwn(r, c) ? r[c] : undefined, type(c)))));
}

/** answer shows a query's result and what its steps read. @param {object | undefined} schema @param {object} answered @returns {Element[]} */
export function answer(schema, { revision, result: v, truncated, explain }) {
  return [
    h("section", null, h("h2", null, "Result"), result(schema, v),
      truncated && h("p", null, "There are more rows. The limit was reached in ", h("code", null, truncated.join(", ")), ".")),
    explain && h("section", null, h("h2", null, "What it read"),
      grid(["Step", "Operation", "Access", "Runs", "Rows read", "Rows returned"], explain.steps.map(s => [h("code", null, s.step), `${s.kind} ${s.table ?? ""}`,
        (s.access ?? "") + (s.index ? " " + s.index : ""), number(s.runs), number(s.rows_read ?? 0), number(s.rows_returned ?? 0)]), "No steps."),
      h("p", { class: "quiet" }, `At revision ${number(revision)}, in ${explain.time_ms} ms; ${plural(explain.rows_read, "row")} read.`)),
  ];
}

/** effects shows what a dry run would write. @param {object} schema @param {object} report @returns {Element[]} */
export function effects(schema, { rows, messages, delayed_calls: calls, acks }) {
  const section = (title, heads, lines) => lines.length > 0 && h("section", { class: "effects" }, h("h2", null, title), grid(heads, lines));
  return [
    section("Rows it would write", ["Table", "Write", "Key", "Columns"], rows.map(r => [r.table, r.op, h("code", null, brief(r.key)), changes(schema.tables?.[r.table], r)])),
    section("Messages it would emit", ["Topic", "Message"], messages.map(({ topic, ...rest }) => [topic, fields(schema, rest)])),
    section("Delayed calls", ["Id", "Step", "Call"], calls.map(({ id, op, ...rest }) => [cell(id), op, fields(schema, rest)])),
    acks > 0 && h("p", null, `It would acknowledge ${plural(acks, "message")}.`),
  ];
}

const fields = (schema, all) => h("span", { class: "values" }, Object.entries(all).map(([name, v]) => named(schema, name, v)));

function changes(table, { old, new: now }) {
  const row = now ?? old ?? {}, show = (from, c) => cell(from[c], table?.columns[c]?.type);
  const names = (table ? Object.keys(table.columns).filter(c => !table.key.includes(c)) : Object.keys(row))
    .filter(c => c in row && !(old && now && write(old[c]) === write(now[c])));
  return h("span", { class: "values" }, names.map(c => h("code", null, h("b", null, c), " ", old && now && [show(old, c), " → "], show(row, c))),
    old && now && !names.length && h("small", null, "no value changes"));
}
