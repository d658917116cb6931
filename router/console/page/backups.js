// Each group's backups, with actions to create, check and restore them.

import { call } from "./api.js";
import { h, fill, busy, clock, is, plural, refusal, size } from "./dom.js";

const every = 10000; // milliseconds between refreshes; backups rarely change
const dialog = document.getElementById("dialog");

export function backups(page, _, state) {
  const place = h("div", { class: "stack" });
  let asked = 0, open = false;
  page.append(h("h1", { tabindex: -1 }, "Backups"),
    h("p", { class: "quiet" }, "The node with a group's backup task creates backups on a policy's schedule or on request. With the saved log, you can restore any time between two backups."), place);
  const look = async () => {
    asked = Date.now();
    const list = await call("GET", "/v1/backups"), names = [...new Set([...state.status.groups.map(g => g.name), ...list.backups.map(b => b.group)])].sort();
    const there = new Set(state.status.groups.map(g => g.name));
    const tasks = await Promise.all(names.map(g => there.has(g) ? call("GET", "/v1/tasks/backup?group=" + encodeURIComponent(g)).catch(() => null) : null));
    return [places(list), names.map((g, i) => groupOf(g, list, tasks[i], there.has(g)))];
  };
  const first = () => busy(null, place, look);
  return {
    title: "Backups",
    draw() {
      const closed = open && !dialog.open; // the dialog's action may have changed the list
      open = dialog.open;
      if (!asked) first();
      else if (closed || Date.now() - asked > every) look().then(shown => fill(place, shown), refused => {
        if (!refused.problem) throw refused;
        if (!state.problem) fill(place, refusal(refused.problem)); // otherwise the banner says that the list is old
      });
    },
  };
}

function places({ places, missing }) {
  return h("div", { class: "card stack" },
    places.length ? places.map(p => h("p", null, h("code", null, p.place), " ", h("span", { class: "tag" }, p.encrypts ? "encrypted" : "not encrypted"), " ", h("span", { class: "quiet" }, "written by " + p.nodes.join(", ")),
      p.error && h("span", { class: "problem" }, p.error)))
      : h("p", null, "No node has a backup location. Set a folder or bucket in a node's configuration and restart it: ", h("code", null, "backup: {dir: s3://BUCKET/PREFIX}")),
    missing && h("p", { class: "quiet" }, `The list may be incomplete: ${missing.join(", ")} did not answer.`));
}

function groupOf(group, list, task, there) {
  const files = list.backups.filter(b => b.group === group), wholes = files.filter(b => !b.log), run = task?.runs?.[0];
  const encrypted = list.places.some(p => p.encrypts);
  return h("section", { id: "of-" + group, class: "stack" },
    h("div", { class: "head" }, h("h2", null, group), !there && h("span", { class: "tag" }, "deleted"),
      there && list.places.length > 0 && h("button", { class: "small end", "data-do": "backup", "data-group": group, "aria-label": `Back up now … (${group})` }, "Back up now …")),
    there && !task && h("p", { class: "warning" }, "The schedule and the last run could not be loaded."),
    task && h("p", { class: "quiet" }, task.schedule ? ["Schedule: ", h("code", null, task.schedule), " (UTC). "] : "No policy schedules backups of this group. ",
      run ? ["Last run: ", is(run.status === "done" ? "available" : run.status === "running" ? "joining" : "unavailable", run.status), " at ", clock(run.started), run.status !== "done" && run.detail && ": " + run.detail] : "No runs yet."),
    !wholes.length ? h("p", { class: "card empty" }, "No backups found.") : h("div", { class: "scroll", tabindex: 0 }, h("table", { class: "list" },
      h("thead", null, h("tr", null, ["Created", "Size", "Saved log", "Location", "Actions"].map(t => h("th", { scope: "col" }, t)))),
      h("tbody", null, wholes.map((b, i) => rowOf(b, files.filter(f => f.log && f.time > b.time && (i === 0 || f.time <= wholes[i - 1].time)), encrypted))))));
}

function rowOf(b, logs, encrypted) {
  const data = { "data-name": b.name, "data-logs": logs.map(l => l.name).join(" "), "data-group": b.group, "data-place": b.place, "data-node": b.node, "data-encrypted": encrypted };
  return h("tr", null, h("th", { scope: "row" }, clock(b.time)), h("td", { "data-of": "Size" }, size(b.bytes)),
    h("td", { "data-of": "Saved log" }, logs.length ? ["until ", clock(logs[0].time), h("small", null, ` ${plural(logs.length, "file")}, ${size(logs.reduce((sum, l) => sum + l.bytes, 0))}`)] : "none"),
    h("td", { "data-of": "Location" }, h("span", { title: `${b.place}/${b.name}` }, b.place.startsWith("s3://") ? b.place : `${b.node}: ${b.place}`)),
    h("td", null, h("div", { class: "buttons" }, h("button", { class: "small", "data-do": "check", ...data, "aria-label": `Check ${b.name} …` }, "Check …"),
      h("button", { class: "small", "data-do": "restore", ...data, "aria-label": `Restore ${b.name} …` }, "Restore …"))));
}
