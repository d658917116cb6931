// The map: groups down, nodes across, and a copy where they meet (the patent's FIG. 3).
// A healthy copy is only a grey mark. Colour and words mean that something differs.

import { h, fill, is, mark, number, plural, percent, span, to, settings } from "./dom.js";
import { rate } from "./recent.js";
import { remember } from "./charts.js";

const firstRows = 15, mostRows = 500; // before and after "Show more"; the filter finds any group
const roomy = 5; // up to this many nodes, a cell has room for the names of tasks
const late = 2000; // milliseconds of lag that deserve words; less may only be the age of a heartbeat
const routine = ["primary", "backup", "verify"]; // tasks that every group has
const unseen = text => h("span", { class: "unseen" }, text);
const dot = kind => h("span", { class: "dot " + kind });

/** @returns {{element: Element, draw(status: object): void}} */
export function clusterMap() {
  const filter = h("input", { id: "filter", type: "search", placeholder: "Filter groups", "aria-label": "Filter groups by name or status", value: settings().get("filter") });
  const table = h("div", { class: "scroll map-frame", role: "region", "aria-labelledby": "map", tabindex: 0 });
  const count = h("span", { class: "quiet", id: "shown" }), more = h("button", { class: "small", id: "more", hidden: true }),
    key = h("span", { class: "legend", "aria-hidden": true });
  let latest = null, most = firstRows;
  const draw = status => {
    const words = filter.value.toLowerCase().split(/\s+/), found = status.groups.filter(g => words.every(w => `${g.name} ${g.status}`.toLowerCase().includes(w)));
    const rows = found.map(g => ({ g, rank: rank(g) })).sort((a, b) => a.rank - b.rank).slice(0, most).map(r => r.g);
    const kinds = new Set(rows.flatMap(g => g.partitions.map(p => p.kind)));
    latest = status;
    fill(table, matrix(status, rows, !filter.value));
    fill(count, !status.groups.length ? ["You can see no groups. An administrator can create one: ", h("code", null, "lockstep group create NAME")]
      : !found.length ? "No group matches the filter."
        : rows.length < status.groups.length && `${rows.length} of ${plural(status.groups.length, "group")}, those with problems first`);
    fill(key, ["primary", "copy", ...["standby", "witness"].filter(k => kinds.has(k))].map(kind => h("span", null, dot(kind), kind)));
    fill(more, most === firstRows ? "Show more" : "Show fewer");
    more.hidden = found.length <= firstRows;
    filter.hidden = status.groups.length <= roomy && !filter.value && document.activeElement !== filter;
  };
  filter.addEventListener("input", () => {
    remember("filter", filter.value);
    if (latest) draw(latest);
  });
  more.addEventListener("click", () => {
    most = most === firstRows ? mostRows : firstRows;
    draw(latest);
  });
  const head = h("div", { class: "head map-head" }, h("h2", { id: "map" }, "Groups and nodes"), key, filter);
  return { element: h("section", null, head, table, h("div", { class: "buttons map-foot" }, count, more)), draw };
}

// rank orders groups: those that refuse updates, other troubled ones, those with something to see, and the rest.
function rank(g) {
  if (mark(g.status ?? "available") === "bad") return 0;
  if (g.status && g.status !== "available") return 1;
  return g.schema_change || g.partitions.some(p => differs(p, rate(g.name))) ? 2 : 3;
}

function matrix(status, groups, withCatalog) {
  const wide = status.nodes.length <= roomy;
  return h("table", { class: wide ? "map roomy" : "map" },
    h("thead", null, h("tr", null, h("th", { scope: "col" }, "Group"), h("th", { scope: "col", class: "rate" }, "Per second"), status.nodes.map(n => nodeHead(n, status)))),
    h("tbody", null, groups.map(g => groupRow(g, status.nodes, wide)), withCatalog && status.catalog && catalog(status)));
}

function nodeHead(n, { sites, node }) {
  const site = n.labels?.site, part = site === sites?.active ? "active" : site === sites?.standby && "standby";
  return h("th", { scope: "col" }, h("a", { href: to("nodes", n.name) }, n.name), n.status !== "available" && is(n.status), n.disk_low && is("full", "disk full"),
    site && h("small", null, site, part && ", " + part),
    sites?.fenced && n.name === node && h("span", { class: "tag warn", title: sites.fenced }, "fenced")); // only the node that answers says so
}

function groupRow(g, nodes, wide) {
  const now = rate(g.name), change = g.schema_change, troubled = g.status && g.status !== "available";
  return h("tr", null,
    h("th", { scope: "row" }, h("a", { href: to("groups", g.name) }, g.name), troubled && h("span", { title: g.reason }, is(g.status)),
      change && h("small", null, `schema change: ${change.state}`, change.rows_total > 0 && `, ${percent(change.rows_done / change.rows_total)}`)),
    h("td", { class: "rate" }, now === null ? "–" : number(now)), nodes.map(n => cell(g, n, now, wide)));
}

function cell(g, n, now, wide) {
  const p = g.partitions.find(p => p.node === n.name);
  if (!p) return h("td");
  const [look, words] = differs(p, now, n) ?? [], kind = ["standby", "witness"].includes(p.kind) ? p.kind : p.role === "primary" ? "primary" : "copy";
  const tasks = (g.tasks ?? []).filter(t => t.holder === n.name && t.task !== "primary").map(t => t.task), own = tasks.filter(t => !routine.includes(t));
  const title = [`${g.name} on ${n.name}: ${roleOf(p)}`, p.kind !== "witness" && behind(p, now),
    p.reason, tasks.length && "tasks: " + tasks.join(", ")].filter(Boolean).join("\n");
  if (look) return h("td", { class: "differs " + look, title }, words, p.role === "primary" && h("small", null, roleOf(p)));
  return h("td", { title }, dot(kind), unseen(kind), wide && own.length > 0 && h("small", null, own.length > 3 ? plural(own.length, "task") : own.join(", ")));
}

// differs returns a colour and words for a copy that needs them.
function differs(p, now, node) {
  if (p.role === "joining" && node?.status === "available") return ["warn",
    p.progress ? `joining, ${percent(p.progress.revision / Math.max(1, p.progress.of))}` : "joining"];
  if (p.status !== "available") return [mark(p.status), p.status.replaceAll("_", " ")];
  if (p.leaving) return ["idle", "leaving"];
  return p.kind !== "witness" && delay(p, now) >= late ? ["warn", p.lag_ms ? `${span(p.lag_ms)} behind` : `${number(p.lag)} behind`] : null;
}

// catalog is the row of the group that stores the cluster's metadata.
function catalog({ catalog: c, nodes }) {
  return h("tr", { class: "catalog" }, h("th", { scope: "row", title: "The cluster's metadata" }, "Catalog", c.status !== "available" && is(c.status)), h("td", { class: "rate" }),
    nodes.map(n => {
      const kind = n.holds?.includes("system/primary") ? "primary" : "copy", title = kind === "copy" && c.voters?.includes(n.name) ? "voter" : kind;
      const away = ["unavailable", "unreachable", "unknown"].includes(n.status);
      return away ? h("td", { class: "differs " + mark(n.status) }, n.status) : h("td", { title }, dot(kind), unseen(title));
    }));
}

/**
 * delay is a copy's lag in milliseconds. Unless it is measured, it is estimated from the group's rate.
 * A nearly idle group counts as one with ten transactions a second, so that one late entry isn't an incident.
 * @param {object} p @param {number|null} rate
 */
export const delay = (p, rate) => p.lag_ms || 1000 * p.lag / Math.max(rate ?? 0, 10);

// A primary that doesn't answer may have been replaced.
const roleOf = p => p.role === "primary" && ["unknown", "unavailable"].includes(p.status) ? "was primary" : p.role;

/** role shows a copy's role. @param {object} p */
export const role = p =>
  h("span", { class: roleOf(p) === "primary" ? "tag main" : "tag" }, roleOf(p), p.kind === "standby" && p.role !== "standby" && ", becomes a standby");

/** calm shows a status, without colour if it is the usual one. @param {string} status */
export const calm = status => status === "available" ? h("span", { class: "quiet" }, status) : is(status);

// spare says how many members of a group may fail. It says nothing if the group accepts no writes.
export function spare(g) {
  return g.tolerates >= 0 && (g.tolerates ? `tolerates ${plural(g.tolerates, "failure")}` : "tolerates no failure");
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
