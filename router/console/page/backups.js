// The whole cluster's backup, and each group's backups with actions to create, check and restore them.

import { call } from "./api.js";
import { h, clock, fill, is, plural, size, span } from "./dom.js";
import { act } from "./dialog.js";
import { factList, listing, moment, recipe, titled, unknown } from "./parts.js";
import { get, needs, refreshing } from "./refresh.js";

const every = 10000; // milliseconds between refreshes; backups rarely change

export function backups(page, _, state) {
  const whole = h("div", { id: "whole-cluster" }), folders = h("div", { id: "cluster-folders" });
  let locations = []; // only operators learn them
  let latest = null;
  const draw = status => {
    latest = status;
    fill(whole, status.outdated ? unknown("the cluster's backup") : wholeCluster(status.backup, locations));
  };
  page.append(h("h1", { tabindex: -1 }, "Backups"), titled("The whole cluster", null, whole, folders), titled("Single groups", null,
    h("p", { class: "quiet" }, "The node with a group's backup task creates backups on a policy's schedule or on request. With the saved log, you can restore any time between two backups."),
    refreshing(every, async () => {
      const list = await call("GET", "/v1/backups"), there = new Set((state.status ?? await get("/v1/status")).groups.map(g => g.name));
      locations = list.places;
      if (latest) draw(latest); // the restore command includes a location
      fill(folders, list.clusters && listing(["Folder", "Points", "Oldest", "Newest", "Encrypted"], list.clusters.map(f => folderRow(f, list.cluster)), ""));
      const names = [...new Set([...there, ...list.backups.map(b => b.group)])].sort();
      const tasks = await Promise.all(names.map(group => there.has(group) ? get("/v1/tasks/backup", { group }).catch(() => null) : null));
      return [places(list), names.map((g, i) => groupOf(g, list, tasks[i], there.has(g)))];
    }, needs("Operators and admins see backups."))));
  return { title: "Backups", draw };
}

function wholeCluster(backup, locations) {
  if (!backup) return h("div", { class: "card stack" }, h("p", { class: "warning" }, "No node backs up the whole cluster now."),
    recipe("To turn that on, give all nodes these settings and restart them:", "backup:\n  dir: s3://BUCKET/PREFIX\n  cluster: continuous"),
    h("p", { class: "quiet" }, "If they have them, look at the ", h("a", { href: "#/" }, "overview"), ". Backups begin with the first group, and a restored cluster is paused until ", h("code", null, "lockstep cluster resume"), "."));
  const at = locations.find(p => p.nodes.includes(backup.node)), folder = at?.place ?? "SOURCE"; // the place stays right if a new folder begins
  const source = /^[\w:/.-]+$/.test(folder) ? folder : `'${folder.replaceAll("'", "'\\''")}'`;
  return h("div", { class: "card stack" },
    factList([["Newest point", backup.point ? [h("strong", null, backup.age_seconds ? span(1000 * backup.age_seconds) : "under 1 s", " old"), ", from ", clock(backup.point)] : is("warning", "none yet")],
      ["Written", [backup.when === "continuous" ? "continuously" : ["on the schedule ", h("code", null, backup.when), " (UTC)"], ", by ", backup.node]],
      ["Last good check", backup.checked ? moment(backup.checked) : "none yet"],
      ["Full backup", backup.full && moment(backup.full)],
      ["Folder", backup.folder && h("code", null, backup.folder)],
      ["Note", backup.note]]),
    backup.point && recipe("After a total loss, start new nodes with empty data folders, and run this with their address:",
      `lockstep cluster restore ${source}${source.includes("s3://") ? " --config NODE.yaml" : ""}${at?.encrypts ? " --identity KEY-FILE" : ""} --server ADDRESS`));
}

function folderRow(f, cluster) {
  const tag = f.current ? "current" : f.cluster !== cluster && "another cluster";
  return [[h("code", null, f.folder), " ", tag && h("span", { class: "tag" }, tag), f.error && h("p", { class: "problem" }, f.error)],
    String(f.points), f.oldest ? clock(f.oldest) : "–", f.newest ? clock(f.newest) : "–",
    f.encrypted === undefined ? "unknown" : f.encrypted ? "yes" : "no"];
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
  return h("section", { id: "of-" + group, class: "stack backups" },
    h("div", { class: "head" }, h("h3", null, group), !there && h("span", { class: "tag" }, "deleted"),
      there && list.places.length > 0 && act("backup", "Back up now …", group, { group }, "small end")),
    there && !task && h("p", { class: "warning" }, "The schedule and the last run could not be loaded."),
    task && h("p", { class: "quiet" }, task.schedule ? ["Schedule: ", h("code", null, task.schedule), " (UTC). "] : "No policy schedules backups of this group. ",
      run ? ["Last run: ", is(run.status === "done" ? "available" : run.status === "running" ? "joining" : "unavailable", run.status), " at ", clock(run.started), run.status !== "done" && run.detail && ": " + run.detail] : "No runs yet."),
    listing(["Created", "Size", "Saved log", "Location", "Actions"],
      wholes.map((b, i) => rowOf(b, files.filter(f => f.log && f.time > b.time && (i === 0 || f.time <= wholes[i - 1].time)), encrypted)), "No backups found."));
}

function rowOf(b, logs, encrypted) {
  const data = { name: b.name, logs: logs.map(l => l.name).join(" "), group: b.group, place: b.place, node: b.node, encrypted: String(encrypted) };
  return [clock(b.time), size(b.bytes),
    logs.length ? ["until ", clock(logs[0].time), h("small", null, ` ${plural(logs.length, "file")}, ${size(logs.reduce((sum, l) => sum + l.bytes, 0))}`)] : "none",
    h("span", { title: `${b.place}/${b.name}` }, b.place.startsWith("s3://") ? b.place : `${b.node}: ${b.place}`),
    [act("check", "Check …", b.name, data), act("restore", "Restore …", b.name, data)]];
}
