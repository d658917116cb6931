// A group: its copies and tasks, and links to its other pages.

import { call, path } from "./api.js";
import { h, fill, is, number, clock, busy, to } from "./dom.js";
import { rate, rates, lags, past } from "./recent.js";
import { charts, lag, events } from "./charts.js";
import { behind, calm, role, spare } from "./map.js";
import { troubleList } from "./overview.js";
import { tables } from "./tables.js";
import { query, transact } from "./transact.js";
import { schema } from "./schema.js";
import { files } from "./files.js";
import { holds } from "./holds.js";
import { topics } from "./topics.js";
import { timers } from "./timers.js";
import { calls } from "./calls.js";
import { sql } from "./sql.js";
import { act } from "./dialog.js";
import { link, listing } from "./parts.js";

const parts = {
  "": ["Copies", copies], tables: ["Tables", tables], transact: ["Transaction", transact], query: ["Query", query], sql: ["SQL", sql], schema: ["Schema", schema],
  topics: ["Topics", topics], timers: ["Timers", timers], files: ["Files", files], holds: ["Holds", holds], calls: ["Calls", calls],
};

export function group(page, [name, part = "", ...rest], state) {
  const at = "#/groups/" + encodeURIComponent(name ?? ""), head = h("div", { class: "head" }), body = h("div", { class: "stack" });
  const [title, open] = parts[part] ?? parts[""];
  page.append(head, h("nav", { "aria-label": "Pages of this group" }, Object.entries(parts).map(([place, [words]]) =>
    h("a", { href: place ? `${at}/${place}` : at, "aria-current": place === part && "page" }, words))), body);
  fill(head, h("h1", { tabindex: -1 }, name));
  const inner = open(body, name, rest, state);
  return {
    title: `${name}: ${title}`,
    objects: () => inner?.objects?.(),
    leave: () => inner?.leave?.(),
    draw(status) {
      const g = status.groups.find(g => g.name === name);
      fill(head, h("h1", { tabindex: -1 }, name), g ? [calm(g.status ?? "available"), h("span", { class: "quiet" }, `revision ${number(g.revision)}, schema version ${g.schema_version}`, g.durability && ", " + g.durability, spare(g) && ", " + spare(g))]
        : h("span", null, "There is no such group. ", h("a", { href: "#/" }, "To the overview")));
      if (g) inner?.draw?.(g, status);
    },
  };
}

function copies(body, name) {
  const wrong = h("div"), list = h("section"), tasks = h("section"), log = h("section"), check = h("div", { role: "status" });
  const plots = charts([{ title: "Transactions per second", least: 10 }, { title: "Revisions behind", least: 100 }]);
  const verify = h("button", { "data-needs": "operate" }, "Compare the copies");
  verify.addEventListener("click", () => busy(verify, check, async () => {
    const r = await call("POST", path("groups", name, "verify"), { body: {} });
    const failed = r.partitions.filter(p => p.error);
    return h("p", { class: r.equal ? "done" : "problem" }, r.equal ? `All ${r.partitions.length} copies are equal at revision ${number(r.revision)}: ` : failed.length ? failed.map(p => `${p.node}: ${p.error}. `) : "The copies differ. ",
      r.equal && h("code", null, r.partitions[0].digest.slice(0, 16) + "…"));
  }));
  body.append(h("div", { class: "stack airy" }, wrong, h("div", { class: "stack" }, list, h("div", { class: "row" }, verify, check)), plots.element, tasks, log));
  return {
    leave: plots.leave,
    draw(g, status) {
      const now = rate(name), troubles = (status.troubles ?? []).filter(t => t.group === name || g.partitions.some(p => p.node === t.node));
      // A suspect node may only have been slow. The cluster decides whether it can take a copy.
      const free = status.nodes.filter(n => ["available", "suspect"].includes(n.status) && !g.partitions.some(p => p.node === n.name)).map(n => n.name).join(" ");
      fill(wrong, troubles.length > 0 && troubleList(troubles, status));
      fill(list, h("div", { class: "head" }, h("h2", null, "Copies"), !status.outdated && act("add", "Add a copy …", "", { group: name, free }, "small end")),
        h("div", { class: "scroll", tabindex: 0 }, h("table", { class: "copies" },
          h("thead", null, h("tr", null, ["Node", "Role", "Status", "Revision", "Lag", "Actions"].map((t, i) => h("th", { scope: "col", class: i === 3 && "number" }, t)))),
          h("tbody", null, g.partitions.map(p => copyRow(g, p, status.nodes.find(n => n.name === p.node)?.status === "available", free, now))))));
      plots.draw((minutes, times) => {
        past([name], minutes);
        return [[{ name: "", values: rates([name], times), now }],
          g.partitions.filter(p => p.kind !== "witness").map(p => ({ name: p.node, values: lags(name, p.node, times), now: p.status === "available" ? p.lag : null }))];
      });
      fill(tasks, h("h2", null, "Tasks"), taskTable(name, g.tasks ?? []));
      fill(log, h("h2", null, "Events"), h("div", { class: "card" }, events(name, g.partitions.map(p => p.node))));
    },
  };
}

function copyRow(g, p, inService, free, rate) {
  const data = { group: g.name, node: p.node }, joins = p.role === "joining";
  return h("tr", null, h("th", { scope: "row" }, h("a", { href: to("nodes", p.node) }, p.node)), h("td", null, role(p)), h("td", null, calm(joins && inService ? "joining" : p.status)),
    h("td", { class: "number" }, number(p.revision)), h("td", null, p.kind !== "witness" && lag(p), h("small", null, behind(p, rate))),
    h("td", null, h("div", { class: "buttons" },
      inService && p.status === "available" && p.role !== "primary" && p.votes && !["witness", "standby"].includes(p.kind) && act("handover", "Make primary …", p.node, data),
      g.pinned === p.node && act("unpin", "Release the pin …", p.node, data),
      p.kind !== "witness" && !joins && p.status !== "unknown" && act("move", "Move …", p.node, { ...data, free }))));
}

const taskTable = (group, tasks) => listing(["Task", "Holder", "Since", "Reason"],
  tasks.map(t => [link(["tasks", t.task.split("#")[0]], { group }, t.task), t.holder || is("unassigned", "nobody"), clock(t.since), t.why ?? t.reason]), "The group has no tasks.");
