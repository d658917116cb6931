// Queries, and transaction forms generated from the schema.

import { call, path, newID } from "./api.js";
import { write } from "./exact.js";
import { h, fill, number, plural, refusal, busy, grid, to, field, choice } from "./dom.js";
import { cell, param } from "./values.js";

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

// stepLine shows a step and its result in one line.
function stepLine(step, went) {
  const [kind, what] = Object.entries(step)[0], inner = typeof what === "object" && what ? what : { expr: what };
  const words = inner.expr ?? inner.if ?? inner.procedure ?? [inner.table, inner.key && `[${inner.key.join(", ")}]`, inner.where, inner.set && Object.entries(inner.set).map(([c, v]) => `${c} = ${v}`).join(", ")].filter(Boolean).join(" ");
  return h("li", { class: went || "idle" }, h("span", { "aria-label": { good: "done", bad: "failed" }[went] ?? "not reached" }, { good: "✓", bad: "✗" }[went] ?? "·"), h("code", null, h("b", null, kind), " ", words || write(what)));
}
