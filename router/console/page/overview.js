// The overview: a headline, the cluster's traffic, what is wrong, and the map.

import { h, fill, number, plural, clock, grid, to } from "./dom.js";
import { rate, rates, latencies, past, opened, mostHistories } from "./recent.js";
import { happened } from "./happenings.js";
import { charts, events } from "./charts.js";
import { clusterMap, behind, delay } from "./map.js";
import { underWay } from "./moves.js";

const severities = { critical: "bad", warning: "warn", notice: "idle" };
const openTroubles = 3, mostTroubles = 100; // the map must stay in sight
const witnesses = 2; // groups whose history gives a large cluster the past events of its nodes

/** @param {Element} page */
export function overview(page) {
  const head = h("div", { class: "head" }, h("h1", { tabindex: -1 }, "Loading …")), live = h("div"), wrong = h("div"), doubts = h("div"), log = h("div"), map = clusterMap();
  const plots = charts([{ title: "Transactions per second", least: 10 }, { title: "Latency", unit: " ms", least: 5, empty: "nothing measured yet; only the cluster's operators see this" }]);
  const moving = h("div", { id: "moves" });
  page.append(h("div", { class: "summary" }, head, live), wrong, moving, map.element, plots.element, doubts, log);
  return {
    title: "Overview",
    leave: plots.leave,
    draw(status) {
      const troubles = status.troubles ?? [], now = total(status);
      fill(head, h("h1", { tabindex: -1 }, status.outdated ? "The cluster's state is unknown" : headline(troubles)),
        !status.outdated && h("span", { class: "quiet" }, counted(status)));
      fill(live, !status.outdated && traffic(status, now));
      fill(wrong, troubles.length > 0 && troubleList(troubles, status));
      fill(moving, status.moves?.length > 0 && [h("h2", null, "Moves"), underWay(status.moves)]);
      map.draw(status);
      plots.draw((minutes, times) => lines(status, now, minutes, times));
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

function total(status) {
  const known = status.groups.map(g => rate(g.name)).filter(r => r !== null);
  return known.length ? known.reduce((a, b) => a + b) : null;
}

// lines has the data of the charts. A sum over only some groups would mislead, so a large cluster has no past.
function lines(status, now, minutes, times) {
  const names = status.groups.map(g => g.name), few = names.length <= mostHistories;
  past(few ? names : names.slice(0, witnesses), minutes);
  return [
    [{ name: "", now, values: rates(names, times).map((v, i) => few || times[i] >= opened ? v : null) }],
    [["p99", "p99_ms"], ["median", "p50_ms"]].map(([name, key]) => ({ name, now: status.latency?.[key], values: latencies(key, times) })),
  ];
}

function traffic(status, now) {
  const { p99_ms: slow, unmeasured } = status.latency ?? {}, [event] = happened();
  const fact = (id, name, ...value) => h("div", { id }, h("dt", null, name), h("dd", null, value));
  return h("dl", { class: "traffic" },
    fact("rate", "Transactions", now === null ? "–" : [h("b", null, number(now)), " per second"]),
    fact("p99", "p99", slow ? [h("b", null, number(slow)), " ms"] : "–", unmeasured && h("small", null, ` without ${unmeasured.join(", ")} (older version)`)),
    fact("furthest", "Furthest behind", furthest(status.groups)),
    fact("last", "Last event", event ? [event.what, " ", h("small", null, clock(event.at))] : "none"));
}

// furthest names the copy that is furthest behind in time. Those that don't answer are among the problems.
function furthest(groups) {
  const all = groups.flatMap(g => g.partitions.filter(p => p.status === "available" && p.kind !== "witness" && p.lag > 0).map(p => ({ g, p, ms: delay(p, rate(g.name)) })));
  const [worst] = all.sort((a, b) => b.ms - a.ms);
  return worst ? [h("a", { href: to("groups", worst.g.name) }, worst.g.name), ` on ${worst.p.node}: ${behind(worst.p, rate(worst.g.name))}`] : "none";
}

/** troubleList says what is wrong, what it affects and what to do. @param {object[]} all @param {object} status */
export function troubleList(all, { nodes }) {
  // A lost node is news, so it must not be folded away behind warnings that have stood for days.
  const lost = t => Number(nodes.some(n => n.name === t.node && ["suspect", "unavailable"].includes(n.status))), rank = t => Object.keys(severities).indexOf(t.severity);
  const troubles = all.toSorted((a, b) => rank(a) - rank(b) || lost(b) - lost(a));
  const list = (some, label) => h("ul", { class: "troubles", "aria-label": label }, some.map(trouble)), others = troubles.slice(openTroubles, mostTroubles);
  return [list(troubles.slice(0, openTroubles), "Problems"), others.length > 0 && h("details", { class: "more-troubles" },
    h("summary", null, plural(troubles.length - openTroubles, "more problem")), list(others, "More problems"),
    troubles.length > mostTroubles && h("p", { class: "quiet" }, h("code", null, "lockstep status"), " lists the rest."))];
}

function trouble(t) {
  const [, what, why] = /^(.*?)(: .*|)$/s.exec(t.what);
  return h("li", { class: severities[t.severity] }, h("span", { class: "is " + severities[t.severity] }, t.severity), " ", h("strong", null, what), h("span", { class: "why" }, why),
    (t.affects || t.do) && h("dl", null, t.affects && [h("dt", null, "Affects"), h("dd", null, t.affects)], t.do && [h("dt", null, "Fix"), h("dd", null, commands(t.do))],
      t.output && [h("dt", null, "Output"), h("dd", null, h("pre", null, t.output))]));
}

// inDoubt lists the transactions across groups that are not applied yet.
function inDoubt(list) {
  return list.length > 0 && [h("h2", null, "Transactions in doubt"), grid(["Id", "Owner", "Coordinator", "Group", "Status", "Since", "Expires", "Holds"], list.map(d =>
    [d.id, d.owner ?? "–", d.coordinator, d.group, h("span", { class: d.remedy ? "is bad" : "is idle", title: d.remedy }, d.status),
      clock(d.since), d.expires ? clock(d.expires) : "–", (d.rows ?? d.tables ?? []).join(", ")]))];
}

/** commands formats the lockstep commands in a text as code. @param {string} text */
export function commands(text) {
  return text.split(/(lockstep .+?)(?= (?:shows|gives|tells|takes|replaces|and|or) |[;,]|$)/).map((part, i) => i % 2 ? h("code", null, part) : part);
}
