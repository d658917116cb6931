// The versions of a deployed task, the progress of a rollout, and rolling back.

import { call, failure, path } from "./api.js";
import { verbatim, write } from "./exact.js";
import { h, binarySize, clock, query, refusal } from "./dom.js";
import { act, ask, follow, offer } from "./dialog.js";
import { get } from "./refresh.js";
import { listing } from "./parts.js";

const outage = 30000; // milliseconds without an answer, after which the dialog stops following
const statuses = { current: "current", former: "the one before", rolling_out: "rolling out", failed: "failed", earlier: "earlier", stored: "stored, never run here" };

/** short abbreviates a version as the command line does. @param {string} id */
export const short = id => id.slice(0, 12);

const underway = task => ["running", "returning"].includes(task.rollout?.status);
const version = id => h("code", null, short(id));
const share = t => (t.rollout.passed?.length ?? 0) / (t.holders?.length || 1) || undefined; // none passed: the bar only moves

/** rollbackButton returns to the last version that all holders had, if there is one. @param {object} t a task */
export const rollbackButton = t => t.deployed && (t.rollout?.status !== "running" || t.rollout.from) && t.rollout?.status !== "returning"
  && act("rollBack", "Roll back …", "", { group: t.group, name: t.task }, "end");

/** rollout shows the last rollout. @param {object} t a task */
export function rollout(t) {
  const r = t.rollout;
  if (r.status === "done") return r.from && h("p", { id: "rollout", class: "quiet" }, "It replaced version ", version(r.from), " at ", clock(r.ended), ".");
  if (r.status === "running") {
    return h("div", { class: "card stack" },
      h("p", null, h("strong", null, "Rolling out "), version(r.to), r.from && [" in place of ", version(r.from)], ", since ", clock(r.started), ". ",
      `${r.passed?.length ?? 0} of ${t.holders?.length || 1} passed.`), h("progress", { value: share(t), max: 1, "aria-label": "Rollout" }),
      r.why && h("p", { class: "quiet" }, r.node && r.node + ": ", r.why));
  }
  return h("div", { class: "problem" }, h("p", null, h("strong", null, "Version ", version(r.to), " has failed"), r.node && " on " + r.node, ": ", r.why),
    r.output?.length > 0 && h("pre", { tabindex: 0 }, r.output.join("\n")),
    h("p", null, r.down ? ["The former version has returned, but doesn't stay up: ", h("strong", null, r.down)] : !r.from ? "There is no version before it."
      : r.status === "failed" ? ["The task has ", version(r.from), " again."] : ["The task is returning to ", version(r.from), "."]));
}

// flat names each setting, and each member of one, such as env.DEBUG.
const flat = definition => new Map(Object.entries(definition).flatMap(([key, value]) => {
  if (key === "program") return [[key, short(value.sha256)]];
  return ["env", "secrets", "labels", "health"].includes(key) ? Object.entries(value).map(([name, v]) => [`${key}.${name}`, write(v)]) : [[key, write(value)]];
}));

// changes compares two definitions. It leaves out the values of variables, which may be secret.
function changes(before, after) {
  const old = flat(before), now = flat(after);
  const lines = [...new Set([...now.keys(), ...old.keys()])].filter(key => old.get(key) !== now.get(key)).map(key => {
    const values = key.startsWith("env.") ? "" : ": " + [old.get(key), now.get(key)].filter(Boolean).join(" → ");
    return `${!old.has(key) ? "adds" : !now.has(key) ? "removes" : "changes"} ${key}${values}`;
  });
  return (lines.length ? lines : ["changes env"]).map(line => h("div", null, h("code", null, line))); // versions always differ, so the node has hidden it
}

/** versionList shows the answer of GET …/versions. @param {{task: string, group: string, versions: object[]}} list */
export const versionList = ({ task, group, versions }) => listing(["Version", "Status", "Deployed", "Size", "Compared with the one below", "Actions"], versions.map((v, i) => [
  version(v.id), h("span", { class: "tag" + ({ current: " main", failed: " warn", rolling_out: " warn" }[v.status] ?? "") }, statuses[v.status] ?? v.status),
  clock(v.stored), binarySize(v.bytes), versions[i + 1] && changes(versions[i + 1].definition, v.definition),
  !["current", "rolling_out"].includes(v.status) && act("rollBack", v.status === "failed" ? "Try again …" : "Roll back to this …", short(v.id),
    { group, name: task, topic: v.id }),
]), "The group has no versions of this task.");

async function rollBack({ group, name, topic: id }) {
  try {
    const task = await get(path("tasks", name), { group }), { text } = await call("GET", path("tasks", name, "versions") + query({ group }), { raw: true });
    const { versions } = JSON.parse(text), i = versions.findIndex(v => id ? v.id === id : v.status === (underway(task) ? "current" : "former"));
    if (i < 0) return ask(`${name} can't be rolled back`, null, h("p", null, id ? "The group no longer has that version." : "It has no earlier version that has worked."));
    confirm(task, versions[i], versions.find(v => v.id === task.deployed), verbatim(text).versions[i].definition); // a rounded number would make another version
  } catch (refused) {
    if (!refused.problem) throw refused;
    ask(`${name} can't be rolled back`, null, refusal(refused.problem));
  }
}

function confirm(task, target, present, definition) {
  const name = task.task, stops = target.status === "current";
  ask(`Roll ${name} back to ${short(target.id)}?`, "Roll back", [
    h("p", null, "That version is the one that was deployed at ", clock(target.stored), ". It comes back with its program and all its settings."),
    present && present !== target && h("div", { class: "card" }, changes(present.definition, target.definition)),
    target.status === "failed" && h("p", { class: "warning" }, "This version has failed before."),
    h("p", null, stops ? "This stops the rollout. Holders that still run this version don't restart."
      : "Its holders restart one at a time. If the version fails, they return to the present one.", " The group's data stays as it is."),
  ], async tell => {
    const begun = await call("PUT", path("tasks", name), { body: definition, headers: { "If-Match": `"${task.version}"` } }).catch(refused => {
      throw refused.problem?.code === "changed" ? failure("The task has changed", "changed", "It is not what this dialog showed. Close this and look at it again.") : refused;
    });
    return follow(tell, watcher(begun), t => verdict(t, target.id, !stops));
  });
}

// watcher reads a task through a failover. It keeps the last state while the answers are missing or older.
function watcher(last) {
  let heard = Date.now();
  return async () => {
    try {
      const t = await get(path("tasks", last.task), { group: last.group });
      if ((t.rollout?.id ?? t.version) >= (last.rollout?.id ?? last.version)) [last, heard] = [t, Date.now()];
    } catch (refused) {
      if (!refused.problem?.retryable) throw refused;
    }
    if (Date.now() - heard > outage) throw failure("No answer", "unreachable", "The rollout goes on without this page. The task's page at another node shows it.");
    return last;
  };
}

// verdict follows the Go client's Deployment.Await. replaces is false if the rollback only stops a rollout.
function verdict(t, id, replaces) {
  const r = t.rollout, done = `${t.task} runs version ${short(id)}.`, waits = () => ({ says: r.why || "Replacing the holders", done: share(t) });
  if (!r && t.deployed === id) return done;
  if (r?.to === id && ["returning", "failed"].includes(r.status)) throw failure("The version has failed", "rollout_failed", `${r.why}. The task's page has its last output.`);
  if (r?.to === id) return r.status === "done" ? done : waits();
  if (r?.from === id && !replaces && r.status === "failed" && r.down) throw failure("The version doesn't stay up", "rollout_failed", `${r.down}. The task's page has its output.`);
  if (r?.from === id && (replaces || r.status === "failed")) return done;
  if (r?.from === id && r.status === "returning") return waits();
  throw failure("The task has changed", "changed", "Somebody deployed another version before this one had passed.");
}

offer({ rollBack }, "administer");
