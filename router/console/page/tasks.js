// All tasks, and the page of one: where it runs and why, its definition and its output.

import { call, path } from "./api.js";
import { write } from "./exact.js";
import { h, clock, field, is, plural, query, refusal, settings } from "./dom.js";
import { explanation } from "./policies.js";
import { get, needs, refreshing } from "./refresh.js";
import { rollbackButton, rollout, short, versionList } from "./versions.js";
import { factList, link, listing, moment, titled } from "./parts.js";

const every = 1000; // milliseconds between refreshes of one task
const listed = 100; // tasks of each kind; the filter finds the others
const forbidden = needs("Tasks need a built-in role in their group, from reader up.");

// The members that a node adds to a definition.
const stateMembers = ["task", "kind", "status", "holder", "epoch", "since", "reason", "why", "holders", "version", "deployed", "rollout",
  "execution", "runs", "schedule", "stale", "history", "truncated", "warnings"];
const phases = {
  running: ["available", "running"], watched: ["available", "assigned"], told: ["available", "webhook answered"], finished: ["notice", "finished"],
  calling: ["warning", "calling its webhook"], waiting: ["warning", "waiting"], paused: ["warning", "paused"], stopping: ["warning", "stopping"],
};

/** tasks shows the list, or the task that the address names. @param {HTMLElement} page @param {string[]} segments */
export function tasks(page, [name], state) {
  return name ? one(page, name, settings().get("group"), state) : all(page, state);
}

// condition describes a slot. Its holder's last report counts only while that node is up.
function condition(task, { holder, execution: e }, { status, problem }) {
  const node = status?.nodes.find(n => n.name === holder);
  if (task.stale || problem) return is("unknown", "not confirmed");
  if (!holder) return ["application", "push", "primary"].includes(task.kind) ? is("unassigned") : is("notice", "idle");
  if (["suspect", "unavailable"].includes(node?.status)) return is(node.status, `${holder} is ${node.status}`);
  if (task.rollout?.down && (!e || e.unproven || e.phase !== "running")) return is("failing", "down");
  if (e?.health === "unhealthy") return is("unhealthy");
  if (e?.phase === "waiting" && e.failures) return is("failing");
  if (e) return is(...phases[e.phase] ?? [e.phase]);
  return task.run || task.webhook ? is("unknown", "no report yet") : is("assigned");
}

const slots = t => t.holders?.length ? t.holders : [{ ...t, slot: t.task }];
const deployed = t => Boolean(t.program || t.rollout), hasOutput = t => Boolean(t.run || t.webhook || t.mirror);

function all(page, state) {
  const filter = h("input", { type: "search", value: settings().get("filter"), autocomplete: "off", placeholder: "task, group or node" });
  const list = refreshing(3 * every, async () => {
    const { tasks } = await get("/v1/tasks"), word = filter.value.trim().toLowerCase();
    const found = tasks.filter(t => [t.task, t.group, ...slots(t).map(s => s.holder)].join(" ").toLowerCase().includes(word)), none = word && "No task matches the filter.";
    return [
      table("Applications", found.filter(t => t.kind === "application"), state,
        none || "There are no applications yet. Start one with lockstep task deploy or lockstep task apply."),
      table("Built in", found.filter(t => t.kind !== "application"), state, none || "There are no groups yet."),
    ];
  }, forbidden);
  let typing;
  filter.addEventListener("input", () => {
    history.replaceState(null, "", "#/tasks" + query({ filter: filter.value }));
    clearTimeout(typing);
    typing = setTimeout(list.again, 200);
  });
  page.append(h("h1", { tabindex: -1 }, "Tasks"),
    h("p", { class: "quiet" }, "A task runs on one node, and moves if that node fails. Open an application to see its output or to roll it back."),
    h("div", { class: "row" }, field("task-filter", "Filter", "", filter)), list);
  return { title: "Tasks" };
}

function table(title, tasks, state, empty) {
  const versioned = tasks.some(t => t.deployed || t.rollout);
  const version = t => [t.deployed && h("code", null, short(t.deployed)), " ",
    t.rollout && t.rollout.status !== "done" && h("span", { class: "tag warn" }, t.rollout.status === "running" ? "rolling out" : "last rollout failed")];
  const distinct = marks => [...new Map(marks.map(m => [m.textContent, [m, " "]])).values()];
  const row = t => [link(["tasks", t.task], { group: t.group }, t.task), link(["groups", t.group], {}, t.group), slots(t).map(s => s.holder || "nobody").join(", "),
    distinct(slots(t).map(s => condition(t, s, state))), t.holder && t.since && moment(t.since), ...versioned ? [version(t)] : []];
  return titled(title, null, listing(["Task", "Group", "Holder", "State", "Held since", ...versioned ? ["Version"] : []], tasks.slice(0, listed).map(row), empty),
    tasks.length > listed && h("p", { class: "quiet" }, `These are ${listed} of ${plural(tasks.length, "task")}. The filter finds the others.`));
}

function one(page, name, group, state) {
  const below = h("div", { class: "stack parts" });
  let task, shape;
  const top = refreshing(every, async () => {
    task = await get(path("tasks", name), { group });
    const now = [task.group, deployed(task), hasOutput(task), slots(task).length].join();
    if (shape !== now) below.replaceChildren(...parts(task, () => task));
    shape = now;
    return summary(task, state);
  }, problem => {
    below.replaceChildren();
    shape = null;
    return [h("h2", null, "The task can't be shown"), forbidden(problem)];
  });
  page.append(h("p", null, link(["tasks"], {}, "All tasks")), h("h1", { tabindex: -1 }, name), top, below);
  return { title: "Task " + name };
}

function summary(t, state) {
  // A rollout ends the former process too, which is no news.
  const report = e => e && [e.detail && h("div", null, e.detail),
    h("small", null, [e.health, e.restarts && plural(e.restarts, "restart"), (e.restarts || e.phase !== "running") && e.exit && "last ended: " + e.exit].filter(Boolean).join(", "))];
  return [
    h("div", { class: "head" }, h("span", null, "In the group ", link(["groups", t.group], {}, t.group),
      t.deployed && [", with version ", h("code", null, short(t.deployed))]), rollbackButton(t)),
    t.stale && h("p", { class: "warning" }, "No majority of the group could confirm this. It may be out of date."),
    t.rollout && rollout(t),
    listing(["Holder", "State", "Held since", "Why here"], slots(t).map(s => [s.holder || "nobody", [condition(t, s, state), " ", report(s.execution)],
      s.since && moment(s.since), s.why ?? s.reason])),
  ];
}

// parts are made anew only when they must be, because that loses the focus. latest returns the task's present state.
function parts(t, latest) {
  return [
    deployed(t) && titled("Versions", null, refreshing(2 * every, async () => versionList(await get(path("tasks", t.task, "versions"), { group: t.group })))),
    ...hasOutput(t) ? slots(t).map(s => output(t, s.slot)) : [],
    t.kind === "application" && titled("Definition", null, refreshing(every, async () => definition(latest()))),
    titled("Placement", null, refreshing(5 * every, async () =>
      explanation(await call("POST", "/v1/placements/explain", { body: { group: t.group, task: t.task }, patience: 10 * every })))),
    titled("Assignments", null, refreshing(every, async () => assignments(latest()))),
  ].filter(Boolean);
}

const definition = t => h("div", { class: "card" }, factList(Object.entries(t).filter(([key]) => !stateMembers.includes(key))
  .map(([key, value]) => [key, h("code", { class: "value" }, typeof value === "string" ? value : write(value))])));

const assignments = t => listing(["Assignment", "Holder", "Since", "Reason", "Why"],
  t.history.toReversed().map(a => ["epoch " + a.epoch, [a.holder || "nobody", a.slot && h("small", null, " as " + a.slot)], clock(a.since), a.reason, a.why]),
    "No node has held it yet.");

function output(t, slot) {
  const place = refreshing(every, async () => {
    const { node, lines } = await get(path("tasks", slot, "logs"), { group: t.group });
    if (!lines.length) return h("p", { class: "card empty" }, `There is no output on ${node} yet.`);
    return [h("pre", { class: "output", tabindex: 0, role: "group", "aria-label": "Output of " + slot },
      h("div", null, lines.map(l => h("div", null, clock(l.time), " ", l.text)))),
      h("p", { class: "quiet" }, `The latest lines on ${node}. New ones appear by themselves.`)];
  }, problem => problem.code === "forbidden" ? h("p", { class: "card empty" }, "Only operators and admins see the output, because it may contain secrets.")
    : problem.code === "not_found" ? h("p", { class: "card empty" }, "No node has run it yet.") : refusal(problem));
  return titled(slots(t).length > 1 ? "Output of " + slot : "Output", null, place);
}
