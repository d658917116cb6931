// A group's data: paged tables, queries, and transaction forms generated from the schema.

import { call, path, schemaOf } from "./api.js";
import { verbatim, write } from "./exact.js";
import { h, fill, number, plural, refusal, busy, grid } from "./dom.js";

const pageRows = 50;
const to = (...segments) => "#/" + segments.map(encodeURIComponent).join("/");

// field is an input with its name above it.
function field(id, label, hint, input) {
  input.id = id;
  return h("div", { class: "field" }, h("label", { for: id }, label, hint && h("small", null, hint)), input);
}

function choice(id, label, names, chosen, go) {
  const select = h("select", null, names.map(n => h("option", { selected: n === chosen }, n)));
  select.addEventListener("change", () => go(select.value));
  return field(id, label, "", select);
}

const invisible = /(?! )[\p{Cc}\p{Cf}\p{Z}]/gu;
const ambiguous = /^$|^["[{ ]| $|^(null|true|false|-?\d+(\.\d+)?(e[-+]?\d+)?)$/i;
const escaped = character => character.split("").map(c => "\\u" + c.charCodeAt(0).toString(16).padStart(4, "0")).join("");

// cell shows a value. Text is quoted if it looks like another value or has invisible characters.
export function cell(v, type) {
  if (v === null) return h("span", { class: "null" }, "null");
  if (v === undefined) return null;
  const text = typeof v === "string" && (type === "decimal" || !ambiguous.test(v)) && !v.match(invisible) ? v : write(v).replace(invisible, escaped);
  return h("span", { class: "value", title: text.length > 30 && text }, text);
}

export function tables(body, group, [wanted]) {
  const top = h("div", { class: "row" }), place = h("div");
  body.append(top, place);
  busy(null, place, async () => {
    const all = (await schemaOf(group)).tables ?? {}, names = Object.keys(all).sort();
    const name = names.includes(wanted) ? wanted : names[0];
    if (!name) return h("p", { class: "card empty" }, "The schema has no tables.");
    const table = all[name], orders = ["key: " + table.key.join(", "), ...Object.keys(table.indexes ?? {})];
    const order = h("select", null, orders.map(o => h("option", null, o))), prefix = h("input", { autocomplete: "off", spellcheck: "false" });
    const rows = h("div", { class: "stack" }), show = h("button", { class: "main" }, "Show");
    const form = h("form", { class: "row" }, choice("table", "Table", names, name, n => { location.hash = to("groups", group, "tables", n); }),
      field("order", "Order by", "", order), field("prefix", "First column equals", "", prefix), show);
    const page = after => busy(show, rows, async () => {
      const ask = new URLSearchParams({ limit: pageRows });
      if (order.selectedIndex > 0) ask.set("index", order.value);
      if (prefix.value) ask.set("prefix", prefix.value);
      if (after) ask.set("after", after);
      return rowTable(table, await call("GET", path("groups", group, "tables", name, "rows") + "?" + ask), after, page);
    });
    form.addEventListener("submit", e => { e.preventDefault(); page(); });
    fill(top); top.append(form);
    page();
    return rows;
  });
}

function rowTable(table, { revision, rows, next }, after, page) {
  const columns = [...table.key, ...Object.keys(table.columns).filter(c => !table.key.includes(c)), "_revision"];
  const more = (words, from) => { const b = h("button", null, words); b.addEventListener("click", () => page(from)); return b; };
  const numeric = c => c === "_revision" || /^u?int$|^double$|^decimal$/.test(table.columns[c].type);
  return [
    rows.length ? h("div", { class: "scroll", role: "region", tabindex: 0, "aria-label": "Rows" }, h("table", null,
      h("thead", null, h("tr", null, columns.map(c => h("th", { scope: "col", class: numeric(c) && "number" }, c === "_revision" ? "written by revision" : c)))),
      h("tbody", null, rows.map(r => h("tr", null, columns.map(c => h("td", { class: numeric(c) ? "cell number" : "cell" }, cell(r[c] ?? null, table.columns[c]?.type))))))))
      : h("p", { class: "card empty" }, after ? "There are no more rows." : "No rows."),
    h("div", { class: "buttons" }, after && more("First page"), next && more("Next page", next), h("span", { class: "quiet" }, `${plural(rows.length, "row")} at revision ${number(revision)}`)),
  ];
}

export function query(body, group) {
  const text = h("textarea", { rows: 12, spellcheck: "false" }), place = h("div", { class: "stack" }), run = h("button", { class: "main" }, "Run");
  const form = h("form", { class: "stack" }, field("document", "Query", "a read-only transaction; Ctrl+Enter runs it", text), h("div", { class: "buttons" }, run));
  body.append(form, place);
  call("GET", path("groups", group, "schema")).then(({ tables }) => {
    const name = Object.keys(tables ?? {}).sort()[0] ?? "table";
    text.value ||= write({ steps: [{ scan: { table: name, limit: 20, as: "rows" } }], return: "rows" }, 2);
  }, refused => fill(place, refusal(refused.problem)));
  text.addEventListener("keydown", e => { if (e.key === "Enter" && (e.ctrlKey || e.metaKey)) form.requestSubmit(); });
  form.addEventListener("submit", e => {
    e.preventDefault();
    busy(run, place, async () => answer(await call("POST", path("groups", group, "query") + "?explain=true", { body: text.value })));
  });
}

// answer shows a query's result and its steps.
function answer({ revision, result, truncated, explain }) {
  const rows = Array.isArray(result) && result.length > 0 && result.every(r => r && typeof r === "object" && !Array.isArray(r));
  const columns = rows && [...new Set([...result.flatMap(Object.keys).filter(c => c !== "_revision"), "_revision"])].filter(c => result.some(r => c in r));
  return [
    h("section", null, h("h2", null, "Result"), rows ? grid(columns, result.map(r => columns.map(c => cell(r[c])))) : h("pre", { tabindex: 0, "aria-label": "Result" }, write(result, 2)),
      truncated && h("p", null, "There are more rows. The limit was reached in ", h("code", null, truncated.join(", ")), ".")),
    explain && h("section", null, h("h2", null, "Steps"),
      grid(["Step", "Operation", "Access", "Runs", "Rows read", "Rows returned"], explain.steps.map(s =>
        [h("code", null, s.step), `${s.kind} ${s.table ?? ""}`, (s.access ?? "") + (s.index ? " " + s.index : ""), number(s.runs), number(s.rows_read ?? 0), number(s.rows_returned ?? 0)]), "No steps."),
      h("p", { class: "quiet" }, `At revision ${number(revision)}, in ${explain.time_ms} ms; ${plural(explain.rows_read, "row")} read.`)),
  ];
}

export function transact(body, group, [wanted]) {
  busy(null, body, async () => {
    const { derived, procedures } = await call("GET", path("groups", group, "schema")), all = derived?.procedures ?? {}, names = Object.keys(all).filter(n => !procedures[n].private).sort();
    const name = names.includes(wanted) ? wanted : names.find(n => !all[n].reads_only) ?? names[0];
    if (!name) return h("p", { class: "card empty" }, "The schema has no procedures. A transaction can contain its own steps; see ", h("code", null, "lockstep tx --help"), ".");
    const place = h("div", { class: "stack", role: "status" }), steps = procedures[name].steps ?? [], run = h("button", { class: "main" }, all[name].reads_only ? "Query" : "Run");
    const inputs = Object.entries(all[name].params ?? {}).sort(([a], [b]) => a < b ? -1 : 1).map(([p, type]) => param(p, type));
    const form = h("form", { class: "stack card" }, choice("procedure", "Procedure", names, name, n => { location.hash = to("groups", group, "transact", n); }), inputs.map(i => i.element), h("div", { class: "buttons" }, run));
    const list = h("section", { class: "card" });
    const told = mark => fill(list, h("h2", null, "Steps"), h("ol", { class: "steps" }, steps.map((s, i) => stepLine(s, mark(i)))), !steps.length && h("p", { class: "quiet" }, "No steps."));
    told(() => "");
    let id = newID(), sent = "";
    form.addEventListener("submit", e => {
      e.preventDefault();
      busy(run, place, async () => {
        for (const i of inputs) i.input.removeAttribute("aria-invalid");
        const document = write({ procedure: name, params: Object.fromEntries(inputs.map(i => [i.name, i.value()]).filter(([, v]) => v !== undefined)) });
        if (all[name].reads_only) {
          return answer(await call("POST", path("groups", group, "query") + "?explain=true", { body: document }));
        }
        if (sent !== document) id = newID(); // a retry after an unknown outcome keeps its id, so it is executed once
        sent = document;
        try {
          const done = await call("POST", path("groups", group, "transactions"), { body: document, headers: { "Idempotency-Key": id } });
          sent = "";
          told(() => "good");
          return committed(done);
        } catch (refused) {
          const p = refused.problem, failed = Number(/^steps\[(\d+)\]/.exec(p?.step)?.[1] ?? NaN);
          if (p?.outcome !== "unknown" && p?.code !== "unreachable" && refused.status < 500) sent = ""; // a proxy's 502 is an unknown outcome too
          told(i => i < failed ? "good" : i === failed ? "bad" : "");
          for (const e of p?.errors ?? []) inputs.find(i => e.pointer === "/params/" + i.name)?.input.setAttribute("aria-invalid", "true");
          throw refused;
        }
      });
    });
    return h("div", { class: "columns" }, form, h("div", { class: "stack" }, place, list));
  });
}

function committed(done) {
  return [h("p", { class: "done" }, h("strong", null, "Committed"), ` as revision ${number(done.revision)}.`),
    h("pre", { tabindex: 0, "aria-label": "Result" }, write(done.result, 2)), h("p", { class: "quiet" }, "Id ", h("code", null, done.id))];
}

// newID avoids crypto.randomUUID, which needs a secure context.
function newID() {
  return "console-" + [...crypto.getRandomValues(new Uint8Array(12))].map(b => b.toString(16).padStart(2, "0")).join("");
}

// param is the input of a procedure's parameter. Integers and decimals are sent as text to keep all their
// digits. Lists and maps are entered as JSON.
function param(name, type) {
  const optional = type.endsWith("?"), plain = type.replace("?", "");
  const made = {
    bool: () => h("input", { type: "checkbox" }),
    int: () => h("input", { inputmode: "numeric", placeholder: "0" }), uint: () => h("input", { inputmode: "numeric", placeholder: "0" }), double: () => h("input", { inputmode: "decimal", placeholder: "0.0" }),
    decimal: () => h("input", { inputmode: "decimal", placeholder: "0.00" }), date: () => h("input", { placeholder: new Date().toISOString().slice(0, 10) }),
    string: () => h("input"), bytes: () => h("input", { placeholder: "base64" }), timestamp: () => h("input", { placeholder: new Date().toISOString() }), duration: () => h("input", { placeholder: "1m30s" }),
  }[plain];
  const input = made ? made() : h("textarea", { rows: 4 });
  input.autocomplete = "off";
  input.spellcheck = false;
  const value = () => {
    if (plain === "bool") return input.checked;
    if (input.value === "" && (optional || plain !== "string")) return undefined;
    if (plain === "double" && Number.isFinite(Number(input.value))) return Number(input.value);
    if (made) return input.value;
    try {
      return verbatim(input.value);
    } catch {
      return input.value; // the node says what is wrong with it
    }
  };
  return { name, input, value, element: field("param-" + name, name, type, input) };
}

// stepLine shows a step and its result in one line.
function stepLine(step, went) {
  const [kind, what] = Object.entries(step)[0], inner = typeof what === "object" && what ? what : { expr: what };
  const words = inner.expr ?? inner.if ?? inner.procedure ?? [inner.table, inner.key && `[${inner.key.join(", ")}]`, inner.where, inner.set && Object.entries(inner.set).map(([c, v]) => `${c} = ${v}`).join(", ")].filter(Boolean).join(" ");
  return h("li", { class: went || "idle" }, h("span", { "aria-label": { good: "done", bad: "failed" }[went] ?? "not reached" }, { good: "✓", bad: "✗" }[went] ?? "·"), h("code", null, h("b", null, kind), " ", words || write(what)));
}
