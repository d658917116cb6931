// What a group's procedures and SQL statements use, and its recent aborts and slow calls.

import { call, path } from "./api.js";
import { h, choice, clock, is, number, percent, plural } from "./dom.js";
import { act, ask, offer } from "./dialog.js";
import { listing } from "./parts.js";
import { get, refreshing } from "./refresh.js";

const every = 2000; // milliseconds between refreshes
const listed = 100;
const near = 0.8; // of the budget, as in the status

const orders = {
  "Total time": c => c.total_ms, "Mean time": c => c.mean_ms, "Longest time": c => c.max_ms, Calls: c => c.calls,
  Aborts: c => Object.values(c.aborts).reduce((a, b) => a + b, 0), "Rows read": c => c.rows_read, Budget: c => c.budget,
};

offer({
  resetCalls: ({ group }) => ask(`Reset the statistics of ${group}?`, "Reset", [
    h("p", null, "All nodes count its calls from zero, and forget its recent aborts and slow calls. No data changes."),
  ], async () => {
    const missing = (await call("DELETE", path("groups", group, "calls"))).nodes.filter(n => n.error).map(n => n.node);
    return missing.length ? `The statistics are reset, except on ${missing.join(", ")}.` : "The statistics are reset.";
  }),
}, "operate");

export function calls(body, group) {
  let order = "Total time";
  const figures = refreshing(every, async () => {
    const s = await get(path("groups", group, "calls"));
    return [s.nodes.filter(n => n.error).map(n => h("p", { class: "warning" }, `The calls on ${n.node} are missing: ${n.error}.`)),
      totals(s, orders[order]),
      recent("aborts", "Recent aborts", s, "No call has aborted."),
      recent("slow", "Recent slow calls", s, "No transaction took 10 ms, and no read or SQL statement took 100 ms.")];
  });
  body.append(h("div", { class: "head" }, choice("order", "Sort by", Object.keys(orders), order, chosen => {
    order = chosen;
    figures.again();
  }), act("resetCalls", "Reset …", null, { group }, "small end")), figures);
}

const time = ms => ms < 1000 ? number(ms) + "\u00a0ms" : number(ms / 1000) + "\u00a0s";
const budget = share => share >= near ? is("warning", percent(share)) : percent(share);
const named = c => c.statement ? [h("code", null, c.statement), h("small", null, "sql " + c.name)] : [c.name, h("small", null, c.kind)];

function totals(s, by) {
  const rows = s.calls.sort((a, b) => by(b) - by(a)).slice(0, listed).map(c => [
    named(c), number(c.calls),
    [number(orders.Aborts(c)), Object.entries(c.aborts).sort().map(([code, n]) => h("small", null, number(n), "\u00a0", h("code", null, code)))],
    time(c.total_ms), time(c.mean_ms), time(c.p99_ms), time(c.max_ms), number(c.rows_read), budget(c.budget),
  ]);
  return h("section", { id: "totals" }, h("div", { class: "head" }, h("h2", null, "Procedures and statements"),
    h("span", { class: "quiet" }, "execution times since ", s.nodes.filter(n => n.since).map((n, i) => [i > 0 && ", ", clock(n.since), " on " + n.node]))),
  listing(["Name", "Calls", "Aborts", "Total", "Mean", "99th percentile", "Longest", "Rows read", "Budget"], rows, "Nothing was called yet.", "timers"),
  s.calls.some(c => c.kind === "sql" && c.aborts.contended) &&
    h("p", { class: "quiet" }, h("code", null, "contended"), " counts the conflicts of a statement, even if a later evaluation has committed."),
  s.calls.length > listed && h("p", { class: "quiet" }, `… and ${plural(s.calls.length - listed, "more name")}: `, h("code", null, `lockstep calls ${s.group} --limit 0`)));
}

function recent(list, title, s, empty) {
  return h("section", { id: list }, h("h2", null, title), listing(["Name", "When", "Id", "Took", "Abort", "Source"], s[list].map(c => [
    named(s.calls.find(t => t.kind === c.kind && t.name === c.name) ?? c), [clock(c.time), h("small", null, "on " + c.node)],
    [h("small", null, h("code", null, c.id ?? "–")), h("small", null, "revision " + number(c.revision), c.caller && ", by " + c.caller)],
    [time(c.time_ms), h("small", null, plural(c.rows_read, "row"))],
    c.code ? [h("code", null, c.code), h("small", null, c.message)] : "–",
    c.source?.map(at => h("small", null, h("code", null, at.file ? `${at.file}:${at.line}` : `line ${at.line}`), " ", at.place)) ?? c.step ?? "–",
  ]), empty, "timers"));
}
