// The overview: groups, nodes, their partitions and tasks (the patent's FIG. 3).

import { h, fill, is, number, plural, percent, span, clock, grid } from "./dom.js";
import { beats, rates, latencies, last } from "./recent.js";
import { plot, lag, beat, events } from "./charts.js";

const severities = { critical: "bad", warning: "warn", notice: "idle" };

export function overview(page) {
  const head = h("div", { class: "head" }), wrong = h("div"), map = h("div"), doubts = h("div"), copies = h("div"), plots = h("div", { class: "columns" }), log = h("div");
  fill(head, h("h1", { tabindex: -1 }, "Loading …"));
  page.append(head, wrong, map, copies, plots, doubts, log);
  return {
    title: "Overview",
    draw(status) {
      const troubles = status.troubles ?? [];
      fill(head, h("h1", { tabindex: -1 }, status.outdated ? "The cluster's state is unknown" : headline(troubles)), !status.outdated && h("span", { class: "quiet" }, counted(status)));
      fill(wrong, troubles.length > 0 && troubleList(troubles));
      fill(map, h("h2", { id: "map" }, "Groups and nodes"), h("div", { class: "scroll", role: "region", "aria-labelledby": "map", tabindex: 0 }, matrix(status)));
      const all = rates(status.groups.map(g => g.name)), [half, most] = latencies();
      fill(plots,
        h("div", { class: "card" }, plot("Transactions per second", [{ name: "now", values: all, now: last(all) }], { least: 10 })),
        h("div", { class: "card" }, plot(`Latency at ${status.node}`, [{ name: "median", values: half, now: last(half) }, { name: "99th percentile", values: most, now: last(most) }],
          { unit: " ms", least: 5, empty: "no transactions at this node" })));
      fill(copies, mirrors(status.mirrors ?? []));
      fill(doubts, inDoubt(status.in_doubt ?? []));
      fill(log, h("h2", null, "Events"), h("div", { class: "card" }, events()));
    },
  };
}

function headline(troubles) {
  const bad = troubles.filter(t => t.severity === "critical").length, warn = troubles.filter(t => t.severity === "warning").length;
  if (bad) return plural(bad, "critical problem");
  if (warn) return "Running, with " + plural(warn, "warning");
  return "All is well";
}

function counted(status) {
  const there = status.nodes.filter(n => n.status === "available").length;
  return `${there} of ${plural(status.nodes.length, "node")} available, ${plural(status.groups.length, "group")}`;
}

// troubleList says what is wrong, what it affects and what to do.
export function troubleList(troubles) {
  return h("ul", { class: "troubles", "aria-label": "Problems" }, troubles.map(t =>
    h("li", { class: severities[t.severity] }, h("span", { class: "is " + severities[t.severity] }, t.severity), " ", h("strong", null, t.what),
      (t.affects || t.do) && h("dl", null, t.affects && [h("dt", null, "Affects"), h("dd", null, t.affects)], t.do && [h("dt", null, "Fix"), h("dd", null, commands(t.do))]))));
}

// inDoubt lists the transactions across groups that are not applied yet.
const mirrorPhases = { following: "good", stopped: "bad", retrying: "warn", vacant: "warn" };

function mirrors(list) {
  return list.length > 0 && [h("h2", null, "Mirrors"), grid(["Mirror", "Group", "Target", "Schema", "Node", "Phase", "Behind", "Last error"], list.map(m =>
    [m.mirror, m.group, m.target, m.schema, m.node ?? "–", h("span", { class: `is ${mirrorPhases[m.phase] ?? "idle"}` }, m.phase),
      m.revision ? `${(m.delay_ms / 1000).toFixed(1)} s` : "–", m.last_error ? h("span", null, clock(m.last_error_time), " ", m.last_error) : "–"]))];
}

function inDoubt(list) {
  return list.length > 0 && [h("h2", null, "Transactions in doubt"), grid(["Id", "Owner", "Coordinator", "Group", "Status", "Since", "Expires", "Holds"], list.map(d =>
    [d.id, d.owner ?? "–", d.coordinator, d.group, h("span", { class: d.remedy ? "is bad" : "is idle", title: d.remedy }, d.status), clock(d.since), d.expires ? clock(d.expires) : "–", (d.rows ?? d.tables ?? []).join(", ")]))];
}

// commands formats the lockstep commands in a text as code.
function commands(text) {
  return text.split(/(lockstep .+?)(?= (?:shows|gives|tells|takes|and|or) |[;,]|$)/).map((part, i) => i % 2 ? h("code", null, part) : part);
}

function matrix(status) {
  const nodes = status.nodes;
  return h("table", { class: "map", role: "table" },
    h("thead", { role: "rowgroup" }, h("tr", { role: "row" }, h("th", { scope: "col", role: "columnheader" }, "Group"), nodes.map(n => nodeHead(n, status)))),
    h("tbody", { role: "rowgroup" }, status.groups.map(g => groupRow(g, nodes)), catalog(status)),
  );
}

function nodeHead(n, status) {
  const drained = n.status === "draining" || n.status === "drained";
  const running = drained || n.status === "available";
  const heard = status.outdated ? "no current data" : n.name === status.node ? "serves this page" : n.code === "watching" ? "not heard yet" : n.status === "unavailable" ? `silent for ${span(n.heartbeat_age_ms)}` : `heard ${(n.heartbeat_age_ms / 1000).toFixed(1)} s ago`;
  return h("th", { scope: "col", role: "columnheader" },
    h("div", { class: "node" }, h("b", null, n.name), is(n.status)),
    site(n, status),
    beat(beats.get(n.name) ?? []),
    h("div", { class: "line" }, h("small", null, heard), running && h("button", { class: "small", "data-do": drained ? "undrain" : "drain", "data-node": n.name, "aria-label": (drained ? "Undrain " : "Drain ") + n.name }, drained ? "Undrain" : "Drain")),
    n.cpu !== undefined && h("small", null, `CPU ${percent(n.cpu)}, free: memory ${percent(n.memory_free)}, disk ${percent(n.disk_free)}`));
}

// site shows a node's site with its role. Only the node that answers says whether it is fenced.
function site(n, { sites, node }) {
  const name = n.labels?.site, part = name === sites?.active ? "active" : name === sites?.standby && "standby";
  return name && h("div", { class: "line" }, h("small", null, `site ${name}`, part && ", " + part),
    sites?.fenced && n.name === node && h("span", { class: "tag warn", title: sites.fenced }, "fenced"));
}

function groupRow(g, nodes) {
  const now = last(rates([g.name]));
  return h("tr", { role: "row" }, groupHead(g, now), nodes.map(n => cell(g, n, now)));
}

function groupHead(g, now) {
  const change = g.schema_change;
  return h("th", { scope: "row", role: "rowheader" },
    h("div", { class: "line" }, h("a", { href: "#/groups/" + encodeURIComponent(g.name) }, g.name), is(g.status ?? "available")),
    h("small", null, `revision ${number(g.revision)}`, h("br"), spare(g) && [spare(g), h("br")], now === null ? "" : `${number(now)} per second`,
      change && [h("br"), `schema change: ${change.state}` + (change.rows_total ? `, ${percent(change.rows_done / change.rows_total)}` : "")]));
}

// spare says how many members of a group may fail. It says nothing if the group accepts no writes.
export function spare(g) {
  return g.tolerates >= 0 && (g.tolerates ? `tolerates ${plural(g.tolerates, "failure")}` : "tolerates no failure");
}

function cell(g, n, now) {
  const p = g.partitions.find(p => p.node === n.name);
  if (!p) return h("td", { class: "none", role: "cell", "data-node": n.name }, h("div", null, "–"));
  const tasks = (g.tasks ?? []).filter(t => t.holder === n.name && t.task !== "primary");
  return h("td", { role: "cell", "data-node": n.name },
    h("div", null, h("div", { class: "line" }, role(p), p.status !== "available" && (p.role !== "joining" || n.status !== "available") && h("span", { title: p.reason }, is(p.status))),
      p.kind !== "witness" && [lag(p), h("small", null, behind(p, now))]),
    tasks.length > 0 && h("div", { class: "tasks", "aria-label": "Tasks" }, tasks.map(t => h("span", { class: "tag", title: t.why }, t.task))));
}

// role shows a copy's role. A primary that doesn't answer may have been replaced.
export function role(p) {
  if (p.role !== "primary") return h("span", { class: "tag" }, p.role, p.kind === "standby" && p.role !== "standby" && ", becomes a standby");
  return ["unknown", "unavailable"].includes(p.status) ? h("span", { class: "tag" }, "was primary") : h("span", { class: "tag main" }, "primary");
}

// behind describes a copy's lag in revisions, and in time. That is measured for a standby, and otherwise
// estimated from the group's current rate.
export function behind(p, rate) {
  if (p.progress) return `has ${number(p.progress.revision)} of ${number(p.progress.of)}`;
  if (p.status !== "available") return p.revision ? `had revision ${number(p.revision)}` + (p.lag_ms && p.status !== "unknown" ? `, ${span(p.lag_ms)} behind` : "") : "revision unknown";
  if (!p.lag) return "up to date";
  if (p.lag_ms) return `${number(p.lag)} behind, ${span(p.lag_ms)}`;
  return `${number(p.lag)} behind` + (rate >= 1 ? `, about ${span(1000 * p.lag / rate)}` : "");
}

// catalog is the row of the group that stores the cluster's metadata.
function catalog(status) {
  const c = status.catalog;
  if (!c) return null;
  return h("tr", { role: "row" }, h("th", { scope: "row", role: "rowheader" }, h("div", { class: "line" }, "Catalog", is(c.status)), h("small", null, "the cluster's metadata")),
    status.nodes.map(n => {
      const leads = n.holds?.includes("system/primary"), votes = c.voters?.includes(n.name);
      return h("td", { role: "cell", "data-node": n.name }, h("div", null, h("span", { class: leads ? "tag main" : "tag" }, leads ? "primary" : votes ? "voter" : "copy")));
    }));
}
