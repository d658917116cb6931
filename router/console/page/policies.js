// The list of policies, their editor, and a preview of the nodes that they choose.

import { call, failure, path } from "./api.js";
import { write } from "./exact.js";
import { h, fill, busy, field, is, number } from "./dom.js";
import { act, askToLift, keepsEdit } from "./dialog.js";
import { link, listing } from "./parts.js";

const example = name => `policy: ${name}
task: primary                     # or reader, backup, verify, copy, a task's name
require:                          # all must be true for a candidate
  - "node.status == 'available'"
prefer:                           # the highest sum is chosen
  - {expr: "1.0 - node.cpu", weight: 10}
hold: 30s                         # a healthy holder keeps the task at least this long
margin: 5                         # another node must score this much higher to take over
`;

export function policies(page, [name], state) {
  return name ? editor(page, name, state) : list(page, state);
}

function list(page, state) {
  const place = h("div"), create = h("form", { class: "row", "data-needs": "operate" },
    field("new", "New policy", "", h("input", { required: true, autocomplete: "off", placeholder: "name" })), h("button", null, "Create"));
  create.addEventListener("submit", e => {
    e.preventDefault();
    location.hash = "#/policies/" + encodeURIComponent(create.querySelector("input").value.trim());
  });
  page.append(h("h1", { tabindex: -1 }, "Policies"), h("p", { class: "quiet" }, "Policies decide which node holds a task: a group's primary, its backup, an application's task. If no policy applies, a healthy holder keeps its task."), place, create);
  const why = explainer(state, () => null);
  page.append(why.element);
  busy(null, place, async () => {
    const { policies } = await call("GET", "/v1/policies");
    return listing(["Policy", "Task", "Groups", "Priority", "Notes"], policies.map(p => [
      link(["policies", p.policy], {}, p.policy), p.task, p.groups ? h("code", null, p.groups) : "all", String(p.priority ?? 0),
      [p.enabled === false && h("span", { class: "tag" }, "off"), p.problem && h("span", { class: "tag warn" }, p.problem), p.warnings?.join(" ")],
    ]), "There are no policies yet. Tasks stay on their nodes as long as these are healthy.");
  });
  return { title: "Policies", draw: why.draw };
}

function editor(page, name, state) {
  const text = h("textarea", { id: "policy", rows: 16, spellcheck: "false" }), place = h("div", { class: "stack", role: "status" });
  const check = h("button", { type: "button", "data-needs": "operate" }, "Check"), apply = h("button", { class: "main", "data-needs": "operate" }, "Apply");
  const remove = act("delete", "Delete …", "", { policy: name }, null);
  const form = h("form", { class: "stack" }, h("div", { class: "field" }, h("label", { for: "policy" }, "Document", h("small", null, "YAML")), text), h("div", { class: "buttons" }, apply, check, remove), place);
  let version = null, stored, loaded; // stored has the text and the task that the page found
  let saved = ""; // the text that leaving doesn't lose
  async function put(dry, query = dry ? "?dry_run=true" : "") {
    // Applying never overwrites a policy that the page hasn't shown.
    const unchanged = version ? { "If-Match": `"${version}"` } : { "If-None-Match": "*" };
    const request = { body: text.value, type: "application/yaml", headers: dry ? {} : unchanged };
    try {
      return await call("PUT", path("policies", name) + query, request);
    } catch (refused) {
      if (refused.problem?.code !== "changed") throw refused;
      throw failure("The policy has changed", "changed", `Somebody ${version ? "changed" : "created"} it meanwhile. Copy your text, and reload the page.`);
    }
  }
  const said = (words, warnings) => [h("p", { class: "done" }, words), (warnings ?? []).map(w => h("p", { class: "warning" }, w))].flat();
  const why = explainer(state, async () => {
    await loaded;
    // A check needs an operator, and goes into the audit log. Looking at a policy should do neither.
    return text.value === stored?.text ? { policy: name, task: stored.task, applied: true } : (await put(true)).document;
  });
  check.addEventListener("click", () => busy(check, place, async () => {
    const r = await put(true);
    await why.ask();
    return said(r.changed ? "The policy is valid, but not applied yet. The preview below includes it." : "The policy is valid and already applied.",
      [...r.warnings ?? [], ...r.lifts ?? []]);
  }).then(() => mark(text, place)));
  text.addEventListener("input", () => {
    if (!apply.disabled && !place.querySelector(".problem")) busy(null, place, () => null); // errors stay while they are fixed
    why.clear();
  });
  form.addEventListener("submit", e => {
    e.preventDefault();
    const store = async query => {
      const sent = text.value;
      const r = await put(false, query);
      [version, stored, saved] = [r.version, null, sent];
      remove.hidden = false;
      return said(r.changed ? "The policy is applied." : "The policy was already applied.", r.warnings);
    };
    busy(apply, place, async () => {
      try {
        return await store("");
      } catch (refused) {
        askToLift(refused, "Apply", async query => {
          fill(place, await store(query));
          why.ask();
          return "The policy is applied.";
        });
        return h("p", { class: "quiet" }, "The policy is not applied, because it ends a requirement.");
      }
    }).then(() => { mark(text, place); why.ask(); });
  });
  page.append(h("p", null, h("a", { href: "#/policies" }, "All policies")), h("h1", { tabindex: -1 }, name), form, why.element);
  remove.hidden = true;
  loaded = busy(null, place, async () => {
    const found = (await call("GET", "/v1/policies")).policies.find(p => p.policy === name);
    version = found?.version ?? null;
    remove.hidden = version === null;
    text.value = version === null ? example(name) : await call("GET", path("policies", name), { accept: "application/yaml" });
    saved = text.value;
    stored = found && { text: text.value, task: found.task };
    return version === null && h("p", { class: "quiet" }, "This policy doesn't exist yet. Here is an example to begin with.");
  });
  return { title: "Policy " + name, draw: why.draw, objects: keepsEdit("the policy " + name, () => text.value !== saved) };
}

// mark flags an invalid document and selects the first line with an error.
export function mark(text, place) {
  const wrong = place.querySelector(".problem[role=alert]"), line = Number(/line (\d+)/.exec(wrong?.textContent)?.[1]);
  text.toggleAttribute("aria-invalid", false);
  if (!wrong) return;
  text.setAttribute("aria-invalid", "true");
  if (!line) return;
  const lines = text.value.split("\n"), from = lines.slice(0, line - 1).join("\n").length + (line > 1 ? 1 : 0);
  text.focus();
  text.setSelectionRange(from, from + (lines[line - 1]?.length ?? 0));
}

// explainer shows which node the policies choose for a task, and why. The user can assume that
// nodes are down. tried returns a draft policy to include, or null.
function explainer(state, tried) {
  const down = new Set(), place = h("div", { class: "stack" }), nodes = h("div", { class: "buttons", role: "group", "aria-label": "What if these nodes were down" });
  const group = h("select", { id: "for-group" }), task = h("input", { id: "for-task", value: "primary", autocomplete: "off", list: "tasks" }), known = h("datalist", { id: "tasks" }), go = h("button", null, "Explain");
  let draftTask; // the preview follows the draft's task, unless that is a pattern
  let explainAgain = null; // repeats the question of the preview that is shown
  let placed; // what the last status said about holders and nodes
  const clear = () => {
    explainAgain = null;
    busy(null, place, () => h("p", { class: "quiet" }, "The input has changed. Press Explain to update the preview."));
  };
  task.addEventListener("input", clear);
  const ask = () => busy(go, place, async () => {
    explainAgain = null;
    const policy = await tried();
    if (!group.value) return h("p", { class: "quiet" }, "A preview needs a group.");
    if (policy && policy.task !== draftTask) {
      draftTask = policy.task;
      if (!/[*?[]/.test(draftTask)) task.value = draftTask;
    }
    const body = { group: group.value, task: task.value, nodes: Object.fromEntries([...down].map(n => [n, { status: "unavailable" }])) };
    if (policy && !policy.applied) body.policy = policy;
    explainAgain = () => preview(body, policy);
    return explainAgain();
  });
  const form = h("form", { class: "row" }, h("div", { class: "field" }, h("label", { for: "for-group" }, "Group"), group), h("div", { class: "field" }, h("label", { for: "for-task" }, "Task"), task, known), go);
  form.addEventListener("submit", e => { e.preventDefault(); ask(); });
  group.addEventListener("change", ask);
  nodes.addEventListener("click", e => {
    const name = e.target.closest("button")?.dataset.name;
    if (!name) return;
    if (!down.delete(name)) down.add(name);
    draw(state.status);
    ask();
  });
  const draw = status => {
    const first = !group.options.length;
    fill(group, status.groups.map(g => h("option", null, g.name)));
    fill(known, [...new Set(status.groups.flatMap(g => g.tasks ?? []).map(t => t.task))].map(t => h("option", { value: t })));
    fill(nodes, h("span", null, "What if these were down:"), status.nodes.map(n => h("button", { class: "small", "data-name": n.name, "aria-pressed": String(down.has(n.name)) }, n.name)));
    if (first && group.options.length) ask();
    const before = placed;
    placed = placement(status, group.value);
    if (placed !== before && explainAgain) busy(null, place, explainAgain);
  };
  return { element: h("section", null, h("h2", null, "Placement preview"), h("div", { class: "card stack" }, form, nodes, place)), draw, ask, clear };
}

async function preview(question, policy) {
  const e = await call("POST", "/v1/placements/explain", { body: question });
  const isOverruled = policy && e.policy !== policy.policy;
  return [
    isOverruled && h("p", { class: "warning" }, `This policy doesn't decide the task ${question.task} of ${question.group}; ${e.policy} does.`),
    explanation(e),
  ];
}

// placement changes when a preview of the group becomes outdated, as after the handover that a new policy causes.
function placement({ groups, nodes }, name) {
  const g = groups.find(g => g.name === name);
  return write([g?.primary ?? null, (g?.tasks ?? []).map(t => [t.task, t.holder ?? null]), nodes.map(n => n.status)]);
}

// The node writes scores and times with all their digits.
const rounded = text => text.replace(/\d+\.\d{4,}/g, digits => number(Number(digits)));

function evaluated({ expr, value, error, weight, points = 0 }) {
  const words = typeof value === "number" ? rounded(String(value)) : typeof value === "object" ? write(value) : String(value);
  return h("div", null, h("code", null, expr), " → ", error ? h("span", { class: "bad" }, error) : h("b", { class: value === false && weight === undefined && "bad" }, words),
    weight !== undefined && h("small", null, ` (${number(points)} of ${number(weight)})`));
}

export function explanation(e) {
  const row = (c, rules = [...c.require ?? [], ...c.prefer ?? []]) => [
    [c.node, c.node === e.choice && [" ", h("span", { class: "tag main" }, "chosen")]],
    [c.eligible ? is("available", "yes") : is("unavailable", "no"), c.reason && h("div", null, h("small", null, c.reason))],
    number(c.score), rules.length ? rules.map(evaluated) : h("small", null, "none")];
  return [
    h("p", null, e.choice ? ["Chosen: ", h("strong", null, e.choice), e.holder === e.choice ? ", which holds it now" : e.holder ? `, and ${e.holder} holds it now` : ""] : h("strong", null, "No node is eligible"),
      ". ", h("span", { class: "quiet" }, `${rounded(e.reason)}. Policy: ${e.policy}.`)),
    e.note && h("p", { class: "quiet" }, e.note),
    listing(["Node", "Eligible", "Score", "Expressions"], (e.candidates ?? []).map(c => row(c)), "No node is a candidate."),
  ];
}
