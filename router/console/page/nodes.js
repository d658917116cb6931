// The nodes of the cluster, and one node with its copies and tasks.

import { path } from "./api.js";
import { h, fill, is, clock, number, percent, plural, refusal, span, to } from "./dom.js";
import { beats, past, rate } from "./recent.js";
import { beat, events } from "./charts.js";
import { behind, calm, role } from "./map.js";
import { moves } from "./moves.js";
import { troubleList } from "./overview.js";
import { act } from "./dialog.js";
import { factList, roster } from "./parts.js";
import { renewed } from "./refresh.js";

/** @param {Element} page @param {string[]} place a node's name, or nothing for the list */
export const nodes = (page, [name]) => name ? detail(page, name) : list(page);

function list(page) {
  const head = h("div", { class: "head" }, h("h1", { tabindex: -1 }, "Nodes")), table = h("div"), moving = h("div", { id: "moves" });
  let latest = null;
  const drawMoves = () => fill(moving, !latest.outdated && moves(asked()));
  const asked = renewed("/v1/moves", drawMoves);
  page.append(head, h("div", { class: "stack airy" }, table, moving));
  return {
    title: "Nodes",
    draw(status) {
      const there = status.nodes.filter(n => n.status === "available").length;
      fill(head, h("h1", { tabindex: -1 }, "Nodes"), !status.outdated && h("span", { class: "quiet" }, `${there} of ${status.nodes.length} available`));
      fill(table, roster(["Node", "Status", "Copies", "CPU", "Free memory", "Free disk", "Version", "Labels", "Actions"], status.nodes.map(n => row(n, status))),
        h("p", { class: "quiet" }, status.nodes.length === 1 && "A single node tolerates no failure. ", "To add a node, start it with ",
          h("code", null, "lockstep serve --join ADDRESS"), ". Drain a node before you stop it."));
      latest = status;
      drawMoves();
    },
  };
}

function row(n, status) {
  const copies = copiesOn(n.name, status), leads = copies.filter(({ p }) => p.role === "primary" && p.status === "available").length;
  return [h("a", { href: to("nodes", n.name) }, n.name), [calm(n.status), n.status === "unavailable" && h("small", null, heard(n, status))],
    status.outdated ? "–" : [number(copies.length), leads > 0 && h("span", { class: "quiet" }, `, ${number(leads)} primary`)],
    share(n.cpu), share(n.memory_free), disk(n), n.version || "–", labels(n), drain(n)];
}

const copiesOn = (name, status) => status.groups.flatMap(g => g.partitions.filter(p => p.node === name).map(p => ({ g, p })));
const share = value => value === undefined ? "–" : percent(value);
const disk = n => n.disk_low ? is("full", `${share(n.disk_free)}, too little for writes`) : share(n.disk_free);
const labels = n => Object.entries(n.labels ?? {}).map(([key, value]) => [h("span", { class: "tag" }, `${key}=${value}`), " "]);

function heard(n, status) {
  if (status.outdated) return "no current data";
  if (n.name === status.node) return "serves this page";
  if (n.code === "watching") return "not heard yet";
  return n.status === "unavailable" ? `silent for ${span(n.heartbeat_age_ms)}` : `heard ${(n.heartbeat_age_ms / 1000).toFixed(1)} s ago`;
}

function drain(n) {
  const drained = n.status === "draining" || n.status === "drained", verb = drained ? "Undrain" : "Drain";
  return (drained || n.status === "available") && act(verb.toLowerCase(), verb + " …", n.name, { node: n.name }, "small end");
}

function detail(page, name) {
  const head = h("div", { class: "head" }, h("h1", { tabindex: -1 }, name)), body = h("div", { class: "stack airy" });
  let latest = null;
  const details = renewed(path("nodes", name), () => draw(latest));
  const draw = status => {
    const n = status.nodes.find(n => n.name === name), troubles = (status.troubles ?? []).filter(t => t.node === name);
    latest = status;
    fill(head, h("h1", { tabindex: -1 }, name), n && [calm(n.status), drain(n)]);
    if (!n) return fill(body, h("p", { class: "card empty" }, "There is no such node. ", h("a", { href: "#/nodes" }, "To all nodes")));
    past(copiesOn(name, status).slice(0, 1).map(({ g }) => g.name), 5); // for the events
    const { answer: more = {}, problem } = status.outdated ? {} : details();
    fill(body, h("div", null, troubles.length > 0 && troubleList(troubles, status)),
      h("div", null, problem && refusal(problem), more.blocked?.map(why => h("p", { class: "warning" }, "Draining waits: ", why))),
      h("div", { class: "columns charts node-facts" }, facts(health(n, status)), !status.outdated && facts(identity(n, more))),
      h("section", null, h("h2", null, "Copies"), copyTable(copiesOn(name, status))),
      h("section", null, !status.outdated && [h("h2", null, "Tasks"), taskTable(n)]),
      h("section", null, h("h2", null, "Events"), h("div", { class: "card" }, events(null, [name]))));
  };
  page.append(head, body);
  return { title: name, draw };
}

const facts = pairs => h("div", { class: "card" }, factList(pairs));

function health(n, status) {
  const off = Math.abs(n.clock_ahead_ms), cert = n.certificate;
  return [["Heartbeats", [beat(beats.get(n.name) ?? []), h("small", null, heard(n, status))]], ["Running for", n.uptime_seconds && span(1000 * n.uptime_seconds)],
    ["CPU", share(n.cpu)], ["Free memory", share(n.memory_free)], ["Free disk", disk(n)], ["Clock", off > 0 && `${span(off)} ${n.clock_ahead_ms > 0 ? "ahead" : "behind"}`],
    ["Certificate", cert && [cert.soon ? is("warning", "ends soon") : "ends", " ", clock(cert.ends)]]];
}

function identity(n, more) {
  const leaving = more.removing ? "It leaves the cluster." : more.evacuating && `Its copies move to ${more.successor ?? "other nodes"}.`;
  return [["Version", n.version], ["System", n.os && `${n.os}/${n.arch}`], ["HTTP address", n.http], ["Raft address", more.raft], ["In the catalog", more.catalog],
    ["Reserved for", n.dedicated], ["Change", leaving],
    ["Labels", n.labels ? labels(n) : ["none; ", h("code", null, `lockstep node set ${n.name} --label KEY=VALUE`)]]];
}

function copyTable(copies) {
  if (!copies.length) return h("p", { class: "card empty" }, "It has no copy of a group that you can see. A group's page can add one.");
  return roster(["Group", "Role", "Status", "Lag"], copies.map(({ g, p }) =>
    [h("a", { href: to("groups", g.name) }, g.name), role(p), calm(p.status), p.kind === "witness" ? "has no data" : behind(p, rate(g.name))]));
}

// taskTable also lists failing tasks that the node's report doesn't name as held.
function taskTable(n) {
  const failing = new Map((n.failing ?? []).map(f => [`${f.group}/${f.task}`, f]));
  const held = [...new Set([...failing.keys(), ...n.holds ?? []])].filter(slot => !slot.endsWith("/primary"));
  if (!held.length) return h("p", { class: "card empty" }, n.status === "unavailable" ? "It doesn't answer, so its tasks move to other nodes." : "It holds no tasks.");
  return roster(["Task", "Group", "Status"], held.map(slot => {
    const [group, task] = slot.split("/"), f = failing.get(slot), own = group !== "system"; // a second holder has the slot task#2
    return [own ? h("a", { href: to("tasks", task.split("#")[0]) + "?group=" + encodeURIComponent(group) }, task) : task,
      own ? h("a", { href: to("groups", group) }, group) : "the catalog",
      f ? [is("failing", f.refused ? "refused" : `failed ${plural(f.times ?? 1, "time")}`), h("small", null, f.why)] : h("span", { class: "quiet" }, "held")];
  }));
}
