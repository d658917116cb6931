// The mirrors of groups in PostgreSQL, with actions to pause, resume and verify them.

import { call, failure, path, Refused } from "./api.js";
import { h, fill, is, clock, number, plural, span, to } from "./dom.js";
import { act, ask, offer, pause } from "./dialog.js";
import { recipe, roster, unknown } from "./parts.js";

const late = 60000; // milliseconds of delay from which the status warns too
const mostWaits = 20; // for a comparison, of 30 s each
const phases = { stopped: "unavailable", retrying: "warning", vacant: "warning" };
// The API shows a task's definition among its other fields. These are those that it can have besides mirror.
const defined = ["group", "labels", "payload", "restart", "stop_timeout", "health", "role", "env", "secrets", "healthy_for", "verify", "healthy_within"];

/** @param {Element} page */
export function mirrors(page) {
  const body = h("div");
  page.append(h("h1", { tabindex: -1 }, "Mirrors"), body);
  return {
    title: "Mirrors",
    draw(status) {
      const all = status.mirrors ?? [];
      fill(body, status.outdated ? unknown("the mirrors") : !all.length ? setUp(status.groups[0]?.name ?? "GROUP")
        : roster(["Mirror", "Group", "Target", "Node", "Phase", "Delay", "Last error", "Actions"], all.map(row)));
    },
  };
}

function setUp(group) {
  return h("section", { class: "card stack guide" }, h("h2", null, "There are no mirrors that you can see"),
    h("p", null, "A mirror keeps a copy of a group's tables in PostgreSQL, for reports and dashboards."),
    recipe("Name the database in the nodes' configuration, and restart them:", 'tasks:\n  mirror_targets: {warehouse: "postgres://USER:PASSWORD@HOST/DATABASE"}'),
    recipe("Then create the mirror:", `lockstep mirror create ${group} reports --target warehouse`));
}

function row(m) {
  const button = (verb, more) => act(verb.toLowerCase() + "Mirror", verb + " …", m.mirror, { name: m.mirror, ...more });
  return [m.mirror, h("a", { href: to("groups", m.group) }, m.group), [m.target, h("small", null, "schema " + m.schema)],
    m.node ? h("a", { href: to("nodes", m.node) }, m.node) : "–", phase(m),
    m.revision ? [m.delay_ms >= late ? is("warning", span(m.delay_ms)) : span(m.delay_ms), h("small", null, "revision " + number(m.revision))] : "–",
    m.last_error ? [m.last_error_time && clock(m.last_error_time), h("small", null, m.last_error), m.cause && h("small", null, m.cause),
      m.row && h("small", null, "row ", h("code", null, m.row))] : "–",
    [(m.phase === "paused" || m.waits_for) && button("Resume", m.waits_for && { reload: m.waits_for, version: m.version, why: m.last_error }),
      m.phase !== "paused" && button("Pause"), button("Verify")]];
}

function phase(m) {
  if (m.waits_for) return is("unavailable", "waits for you");
  return [m.phase === "following" ? h("span", { class: "quiet" }, m.phase) : is(phases[m.phase] ?? "notice", m.phase),
    m.phase === "vacant" && h("small", null, "no node runs it"), m.table && h("small", null, `${m.table}: ${plural(m.rows ?? 0, "row")}`)];
}

// change sets fields of a mirror's definition, unless somebody else changes it meanwhile.
// shown is the version that the user has agreed to. Another one may have another target.
async function change(name, fields, shown) {
  const task = await call("GET", path("tasks", name)), body = Object.fromEntries(Object.entries(task).filter(([key]) => defined.includes(key)));
  if (!task.mirror) throw failure("It is no mirror", "not_found", `The task ${name} has been replaced. Close this dialog to see the mirrors.`);
  if (shown && shown !== String(task.version)) {
    throw failure("The mirror has changed", "changed", `Somebody has changed ${name}. Close this dialog, and check the mirror again.`);
  }
  await call("PUT", path("tasks", name), { body: { ...body, mirror: { ...task.mirror, ...fields } }, headers: { "If-Match": `"${task.version}"` } });
}

// compared waits for a comparison, which goes on when a request ends. It returns null if the dialog is closed.
async function compared(name, tell) {
  for (let waits = 1; tell("Comparing all rows"); waits++) {
    try {
      return await call("POST", path("tasks", name, "verify") + "?timeout=30", { body: {} });
    } catch (refused) {
      if (refused.problem?.code !== "outcome_unknown" || waits === mostWaits) throw refused;
      await pause(1000);
    }
  }
  return null;
}

function differences({ tables, revision }) {
  const errors = tables.filter(t => t.differing).map(t => ({
    pointer: t.table,
    detail: `${number(t.differing)} of ${plural(t.rows, "row")} differ at revision ${number(revision)}. Drop this table in PostgreSQL, and the mirror loads it again.`,
    snippet: t.examples?.map(e => `${e.key} is ${e.is}`).join("\n"),
  }));
  return new Refused({ title: "The mirror differs from its group", code: "differs", detail: "lockstep mirror verify has the details.", errors }, 0);
}

offer({
  pauseMirror: ({ name }) => ask(`Pause ${name}?`, "Pause", [
    h("p", null, "Its tables stay as they are until you resume it. If the pause outlasts the change feed, it then loads all rows again."),
  ], async () => {
    await change(name, { paused: true });
    return `${name} stops in a moment.`;
  }),

  resumeMirror: ({ name, reload, version, why }) => ask(`Resume ${name}?`, reload ? "Replace all rows" : "Resume", [
    reload ? h("p", { class: "warning" },
      "Its group was restored or recovered. This replaces all rows in PostgreSQL, also those of transactions that the group has lost. Save what you need first.")
      : h("p", null, "It continues where it stopped. If the pause has outlasted the change feed, it loads all rows again."),
    why && h("p", null, why), // it names the tables that a reload drops
  ], async () => {
    await change(name, { paused: false, ...reload && { reload } }, version);
    return `${name} is resumed. The list shows its progress.`;
  }),
}, "operate");

offer({
  verifyMirror: ({ name }) => ask(`Verify ${name}?`, "Verify", [h("p", null,
    "A node compares all rows of the group with those in PostgreSQL. It changes nothing.")], async tell => {
    const report = await compared(name, tell);
    if (report && !report.equal) throw differences(report);
    const rows = report?.tables.reduce((sum, t) => sum + t.rows, 0);
    return report && `All rows are equal at revision ${number(report.revision)}: ${plural(rows, "row")} in ${plural(report.tables.length, "table")}.`;
  }),
}, "administer");
