// Actions that change the cluster.

import { call, failure, path } from "./api.js";
import { h, fill, plural, number, clock } from "./dom.js";
import { ask, askToLift, dialog, follow, offer, pause } from "./dialog.js";

offer({
  drain: ({ node }) => ask(`Drain ${node}?`, "Drain " + node, [
    h("p", null, "Its primaries and tasks move to other nodes, and no request is refused. You can then stop it. It gets no tasks until you undrain it."),
    h("label", { class: "check" }, h("input", { type: "checkbox", name: "partitions" }), "Move its copies to other nodes as well"),
  ], async (tell, form) => {
    await call("POST", path("nodes", node, "drain") + "?wait=false", { body: { partitions: form.has("partitions") } });
    return follow(tell, () => call("GET", path("nodes", node)), n => {
      const left = [n.primaries.length && "primary of " + n.primaries.join(", "), form.has("partitions") && n.partitions.length && plural(n.partitions.length, "copy", "copies") + " left", ...(n.blocked ?? [])].filter(Boolean);
      return n.status === "drained" && !(form.has("partitions") && n.partitions.length) ? `${node} is drained.` : { says: `${node} is ${n.status}` + (left.length ? ": " + left.join("; ") : "") };
    });
  }),

  undrain: ({ node }) => ask(`Undrain ${node}?`, "Undrain", [h("p", null, "Policies can then assign tasks to it again.")], async () => {
    await call("POST", path("nodes", node, "undrain"), { body: {} });
    return `${node} is in service.`;
  }),

  handover: ({ group, node }) => {
    const warning = h("div", { role: "status", hidden: true });
    const warn = async () => {
      const found = await reversal(group, node);
      fill(warning, found && h("p", { class: "warning" }, found));
      warning.hidden = !found;
    };
    (async () => { // the candidates' states change while the dialog is open
      do await warn().then(() => pause(2000));
      while (dialog.open && warning.isConnected);
    })();
    ask(`Make ${node} primary of ${group}?`, "Hand over", [
      h("p", null, "Running requests finish first, and new ones wait for a few milliseconds. No request is refused."),
      h("p", null, "From format 10 on, the primary is then pinned to this node until you release it."), warning,
    ], async () => {
      const done = await call("POST", path("groups", group, "primary"), { body: { node } });
      await warn(); // scores can depend on which node is primary
      return done.changed ? `${node} is primary of ${group}. Requests waited ${Math.max(1, Math.round(done.pause_ms))} ms.` : `${node} was already primary.`;
    });
  },

  unpin: ({ group, node }) => ask(`Release the primary of ${group}?`, "Release", [
    h("p", null, `A handover has pinned it to ${node}. After the release, the cluster may move it to spread the primaries.`),
  ], async () => {
    await call("DELETE", path("groups", group, "primary"));
    return `The primary of ${group} is released.`;
  }),

  move: ({ group, node, free }) => place(group, free, `Move the copy of ${group} from ${node}`, "Move", `The copy on ${node} is removed when the new one has all data and a vote. Transactions continue.`, node),
  add: ({ group, free }) => place(group, free, `Add a copy of ${group}`, "Add", "The node gets all data, and then a vote. Transactions continue."),

  delete: ({ policy }) => ask(`Delete the policy ${policy}?`, "Delete", [h("p", null, "Other policies will place its tasks. If none applies, the tasks stay where they are.")], async () => {
    const remove = async query => {
      await call("DELETE", path("policies", policy) + query);
      location.hash = "#/policies";
      return `The policy ${policy} is deleted.`;
    };
    try {
      return await remove("");
    } catch (refused) {
      askToLift(refused, "Delete", remove);
    }
  }),

  pauseTimers: ({ group, name }) => ask(`Pause ${name ?? "all timers of " + group}?`, "Pause", [
    h("p", null, name ? "It doesn't run until you resume it." : "No schedule or delayed call runs until you resume them. Rows still expire."),
  ], async () => {
    await call("POST", path("groups", group, ...name ? ["schedules", name] : ["timers"], "pause"), { body: {} });
    return name ? `${name} is paused.` : "The timers are paused.";
  }),

  resumeTimers: ({ group, name }) => ask(`Resume ${name ?? "the timers of " + group}?`, "Resume", [
    h("p", null, "Runs that became due meanwhile are made or skipped, as the schema says.", !name && " Overdue delayed calls run at once."),
    h("label", { class: "check" }, h("input", { type: "checkbox", name: "skip" }), "Skip all runs of schedules that are due by now"),
  ], async (_, form) => {
    await call("POST", path("groups", group, ...name ? ["schedules", name] : ["timers"], "resume"), { body: { skip_missed: form.has("skip") } });
    return name ? `${name} is resumed.` : "The timers are resumed.";
  }),

  retryRun: ({ group, name }) => ask(`Retry the last run of ${name}?`, "Retry", [h("p", null, "Its attempts have changed nothing. It keeps its due time.")], async () => {
    await call("POST", path("groups", group, "schedules", name, "retry"), { body: {} });
    return `The last run of ${name} gets new attempts.`;
  }),

  retryRows: ({ group, name }) => ask(`Retry the failed rows of ${name}?`, "Retry", [h("p", null, "Their attempts have changed nothing. Other rows get no second call.")], async () => {
    await call("POST", path("groups", group, "schedules", name, "retry"), { body: {} });
    return `The failed rows of ${name} get new attempts.`;
  }),

  retryCall: ({ group, name }) => ask(`Retry ${name}?`, "Retry", [h("p", null, "Its attempts have changed nothing. It keeps its params.")], async () => {
    await call("POST", path("groups", group, "later", name, "retry"), { body: {} });
    return `${name} gets new attempts.`;
  }),

  backup: ({ group }) => ask(`Back up ${group} now?`, "Back up", [h("p", null, "The node with the backup task creates it. Transactions continue.")], async tell => {
    const task = "/v1/tasks/backup", of = "?group=" + encodeURIComponent(group), run = await call("POST", `${task}/run${of}&wait=false`, { body: {} });
    return follow(tell, () => call("GET", task + of), ({ runs }) => {
      const now = runs?.find(r => r.id === run.id) ?? run;
      if (now.status === "running") return { says: `${now.node} ` + (now.detail ? `is working: ${now.detail}` : "has started") };
      if (now.status !== "done") throw failure("The backup failed", now.status, now.detail);
      return `${group} is backed up at revision ${number(now.result.revision)}.`;
    });
  }),

  check: ({ name, logs }) => ask("Check this backup?", "Check", [h("p", null, h("code", null, name)),
    h("p", null, "A node reads the backup", logs && " and the log after it", ", and compares every checksum. To also replay it like a restore, run ", h("code", null, "lockstep backup verify"), " on any machine.")], async tell => {
    let last;
    for (const file of [name, ...logs.split(" ").filter(Boolean).reverse()]) {
      tell(`Reading ${file}`);
      last = await call("POST", path("backups", file, "verify") + "?timeout=600", { body: {}, patience: 610000 });
    }
    return ["The backup is intact up to revision ", number(last.to), " (", clock(last.time), ")."];
  }),

  restore: ({ group, name, place: where, node, encrypted }) => {
    const bucket = where.startsWith("s3://"), key = encrypted === "true" ? " --identity backup.key" : "", files = `'${where}/${group}-*'`;
    const line = text => h("pre", { tabindex: 0, "aria-label": "A command" }, text);
    ask(`Restore ${group}`, null, [
      h("p", null, "A restore creates a new group and never changes an existing one. ", bucket ? "Run this on a machine with the bucket's credentials:" : `Run this on ${node}, or wherever you copy the files to:`),
      line(`lockstep restore ${bucket ? `'${where}/${name}'` : `${where}/${name}`} --group ${group}-restored${key}`),
      h("p", null, "To restore a later time from the saved log:"),
      line(`lockstep restore ${files} --group ${group}-restored --at ${new Date().toISOString().slice(0, 19)}Z${key}`),
      key && h("p", null, "The key is the file that ", h("code", null, "lockstep backup key"), " made."),
      h("p", { class: "quiet" }, "Check the new group, then point your applications to it. Or delete the old group and restore under its name."),
    ]);
  },
}, "operate");

// reversal returns a warning if a policy would move the primary away from a node. It compares
// scores, because the policy's choice is the current holder until the hold time has passed.
async function reversal(group, node) {
  let e;
  try {
    e = await call("POST", "/v1/placements/explain", { body: { group, task: "primary" }, patience: 10000 });
  } catch (refused) {
    if (!refused.problem) throw refused;
    return "Can't check whether a policy will move the primary again: " + refused.problem.detail;
  }
  const [own, best] = [node, e.best].map(name => e.candidates?.find(c => c.node === name));
  if (!own || !best || e.yields_to_pin && own.eligible) return null;
  const lead = best.score - own.score, rounding = 1e-9;
  if (own.eligible && (lead <= 0 || lead + rounding < (e.margin ?? 0))) return null;
  const when = own.eligible && e.hold ? `after its hold time of ${e.hold}` : "within seconds";
  return `The policy ${e.policy} will move the primary to ${e.best} ${when}${own.reason ? ` (${node}: ${own.reason})` : ""}. Change the policy to keep it on ${node}.`;
}

// place adds a copy on a node that has none. If replaces is set, that node's copy is removed.
function place(group, free, title, go, words, replaces) {
  const nodes = free ? free.split(" ") : [];
  if (!nodes.length) return ask(title, null, [h("p", null, `Every available node has a copy of ${group}. Start another node first: lockstep serve --join.`)]);
  return ask(title, go, [h("p", null, words),
    h("div", { class: "field" }, h("label", { for: "to" }, "Target node"), h("select", { id: "to", name: "to" }, nodes.map(n => h("option", null, n))))],
  async (tell, form) => {
    const to = form.get("to");
    await call("POST", path("groups", group, "partitions") + "?wait=false", { body: { node: to, replaces } });
    return follow(tell, () => call("GET", path("groups", group, "partitions")), ({ partitions }) => {
      const copy = partitions.find(p => p.node === to), old = replaces && partitions.find(p => p.node === replaces);
      const complete = copy?.votes || (copy?.role === "standby" && ["available", "suspect"].includes(copy.status));
      if (complete && !old) return `${to} has the copy` + (replaces ? `, and ${replaces} has none any more.` : copy.votes ? ", and votes." : ", as a standby.");
      const p = copy?.progress;
      return { says: complete ? `${to} has all data; the copy on ${replaces} is being removed` : `${to} is receiving the data`, done: p && p.revision / Math.max(1, p.of) };
    });
  });
}
