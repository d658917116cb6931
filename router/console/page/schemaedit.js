// Edits a group's schema: check, consent to the plan, apply.

import { call, failure, path } from "./api.js";
import { h, fill, busy, button, refusal, download, number, settings, to } from "./dom.js";
import { ask, dialog, pause } from "./dialog.js";
import { changeProgress, losesData, planView, risks } from "./schemaplan.js";

const file = "console.yaml"; // aborts name it with their lines
const position = /^(\S+: )?(?:line |console\.yaml:)(\d+): /; // at the start of an error, or after its place
const mostWaits = 240; // each takes as long as the node's deadline
const example = "tables:\n  notes:\n    columns:\n      id: {type: int}\n      text: {type: string}\n    key: [id]\n";

// Edits that aren't applied, by group. They are only in memory, so that signing out removes them.
const drafts = new Map();
addEventListener("beforeunload", e => { if (drafts.size) e.preventDefault(); });

/** @param {string} group @returns {boolean} */
export const hasDraft = group => drafts.has(group);

// current returns the schema's text, and the version that this text has. Without a schema, that is 0.
async function current(group) {
  try {
    const { text, tag } = await call("GET", path("groups", group, "schema") + "?types=false", { accept: "application/yaml", headers: { Prefer: "order=written" }, raw: true });
    return { original: text, text, version: Number(/\d+/.exec(tag)) };
  } catch (refused) {
    if (refused.problem?.code !== "not_found") throw refused;
    return { original: example, text: example, version: 0 };
  }
}

// put sends a text, on condition that the schema is still the one that was edited.
const put = ({ group, version }, text, query) => call("PUT", path("groups", group, "schema") + "?" + new URLSearchParams(query), {
  body: text, type: "application/yaml", headers: { "Content-Disposition": "inline; filename=" + file, ...version ? { "If-Match": `"${version}"` } : { "If-None-Match": "*" } },
});

// lineOf finds the definition that a pointer like /tables/accounts/checks/0 names, or the nearest one around it.
function lineOf(text, pointer) {
  const lines = text.split("\n"), depth = line => /^\s*(#|$)/.test(line) ? Infinity : line.search(/\S/);
  let found = -1;
  for (const name of pointer.split("/").slice(1)) {
    const outer = found < 0 ? -1 : depth(lines[found]), end = lines.findIndex((line, i) => i > found && depth(line) <= outer);
    const block = lines.slice(found + 1, end < 0 ? undefined : end), inner = block.map(depth).find(Number.isFinite);
    const children = block.map((line, i) => [line.trim(), found + 1 + i, depth(line)]).filter(([, , d]) => d === inner);
    const child = children[0]?.[0].startsWith("-") ? children[name] : children.find(([line]) => line.startsWith(name + ":"));
    if (!child) break;
    found = child[1];
  }
  return found + 1;
}

/** edit is the page that edits a schema. @param {Element} body @param {string} group */
export function edit(body, group) {
  const notes = h("div", { class: "stack" }), frame = h("div", { class: "stack" });
  let session, left = false;
  body.append(notes, frame);
  const open = (...first) => busy(null, frame, async () => {
    const [{ editor }, draft] = await Promise.all([library(), drafts.get(group) ?? current(group)]);
    if (left) return null;
    session?.code.close();
    session = { ...draft, group, restart: open, place: h("div", { class: "stack plan", "aria-live": "polite" }, first) };
    return workplace(session, editor);
  }).then(() => {
    const at = settings().get("at");
    if (!session || left) return;
    if (first.length) document.getElementById("review")?.focus();
    else if (at) jump(session, lineOf(session.code.text(), at));
  });
  open();
  return {
    leave() {
      left = true;
      session?.code.close();
    },
    draw(g, status) {
      const newer = session && !session.applying && g.schema_version > session.version;
      fill(notes, !status.outdated && changeProgress(g.schema_change), newer && h("p", { class: "warning" }, outdatedEdit));
    },
  };
}

const outdatedEdit = "The schema has changed since you began, so this text can't be applied. Download it if you need it, then start again from the present schema.";

const library = () => import("./editor.js").catch(() => {
  throw failure("The editor could not be loaded", "unreachable", "Reload the page when this node answers again.");
});

function jump({ code }, line) {
  code.show(line);
  code.focus();
}

function workplace(session, editor) {
  const { group, place } = session, host = h("div", { id: "editor", class: "editor" });
  const changed = () => {
    const text = session.code.text(), { original, version } = session;
    if (text === original) drafts.delete(group);
    else drafts.set(group, { original, version, text });
    if (!session.applying && place.querySelector("form, .done")) busy(null, place, () => null); // a plan belongs to one text
  };
  session.code = editor(host, { text: session.text, label: "The schema, in YAML", changed, submit: () => review(session) });
  const names = [...session.original.matchAll(/^(\w+):\n((?: .*\n)*)/gm)]
    .flatMap(([, section, block]) => [...block.matchAll(/^ {2}(\w+):/gm)].map(([, name]) => `${section}/${name}`));
  const places = h("select", { "aria-label": "Go to a definition" }, h("option", { value: "" }, "Go to …"), names.map(name => h("option", null, name)));
  places.addEventListener("change", () => session.code.show(lineOf(session.code.text(), "/" + places.value)));
  return [
    h("div", { class: "buttons tools" }, button({ id: "review", class: "main" }, "Review the change", () => review(session)),
      button({ id: "save" }, "Download", () => download(file, "application/yaml", [session.code.text()])), button({ id: "discard" }, "Start again", () => discard(session)),
      h("a", { href: to("groups", group, "schema") }, "Back to the schema"), places),
    h("div", { class: "editing" }, h("div", { class: "stack" }, host, h("small", null, "Ctrl+Enter reviews the change. Tab leaves the editor.")),
      h("div", { class: "stack" }, place, advice(group))),
  ];
}

const advice = group => h("section", { class: "card advice" }, h("h2", null, "If you keep the schema in files"), h("ul", null,
  h("li", null, "This text is the whole schema as one document, even if it was applied from several files."),
  h("li", null, "The group keeps no comments. Those of your files are not here, and those that you write here are not stored."),
  h("li", null, "After you apply it, aborts name the lines of this text, as ", h("code", null, file), ", instead of your files."),
  h("li", null, "Make the same change in your files. Otherwise the next ", h("code", null, `lockstep schema apply ${group}`), " undoes it.")));

function discard(session) {
  const again = () => {
    drafts.delete(session.group);
    return session.restart(h("p", { class: "quiet" }, "This is the present schema."));
  };
  if (session.applying) return;
  if (!drafts.has(session.group)) again();
  else ask("Discard your edit?", "Discard", h("p", null, "The editor gets the group's present schema. Your changes are lost."), async () => {
    dialog.close();
    await again();
  });
}

// attempt shows what some requests lead to, and the errors of a refused text at their lines.
const attempt = (session, text, run) => busy(null, session.place, async () => {
  try {
    return await run();
  } catch (refused) {
    if (!refused.problem) throw refused;
    return explain(session, text, refused.problem);
  }
});

function explain(session, text, problem) {
  if (problem.code === "changed") return h("p", { class: "problem", role: "alert" }, "Nothing was applied. ", outdatedEdit);
  if (problem.code === "forbidden") return [refusal(problem), h("p", null, "Only an admin of the group may check or change its schema. You can download your text for one.")];
  if (!problem.errors?.length || text !== session.code.text()) return refusal(problem);
  const errors = problem.errors.map(e => ({ ...e, line: Number(position.exec(e.detail)?.[2] ?? lineOf(text, e.pointer)), detail: e.detail.replace(position, "$1") }));
  const placed = errors.filter(e => e.line > 0);
  session.code.mark(placed);
  if (placed.length) session.code.show(placed[0].line);
  return h("div", { class: "problem", role: "alert" }, h("p", null, h("strong", null, "This schema can't be applied"), " ", h("code", null, problem.code)),
    problem.rows_broken > 0 && h("p", null, `Stored rows that break it: ${number(problem.rows_broken)}.`),
    errors.map(e => [h("p", null, e.line > 0 && [button({ class: "small" }, `Line ${e.line}`, () => jump(session, e.line)), " "], e.detail),
      e.snippet && h("pre", { class: "caret", tabindex: 0 }, e.snippet)]));
}

async function review(session) {
  if (session.applying) return;
  const text = session.code.text();
  session.code.mark([]);
  await attempt(session, text, async () => {
    const { changed, moved, held, plan = {} } = await put(session, text, { dry_run: true });
    if (text !== session.code.text()) return null;
    if (held) return planForm(session, text, plan, "It would have to wait: " + held);
    if (moved && text !== session.original) return planForm(session, text, plan, "Only the order or the lines change. The schema keeps its version.");
    return changed ? planForm(session, text, plan) : h("p", { class: "done" }, "This is the schema that the group has. There is nothing to apply.");
  });
  session.place.firstElementChild?.scrollIntoView({ block: "nearest" });
}

function planForm(session, text, plan, note) {
  const form = h("form", { class: "card stack" }, h("h2", null, "The plan"), note && h("p", { class: "warning", role: "alert" }, note), planView(plan),
    h("div", { class: "buttons" }, h("button", { id: "apply", class: "main" }, "Apply to " + session.group)));
  form.addEventListener("submit", async e => {
    e.preventDefault();
    if (session.applying) return;
    session.applying = true;
    document.getElementById("review").focus(); // the form is about to go
    document.getElementById("editor").inert = true;
    await attempt(session, text, () => apply(session, text, plan));
    session.applying = false;
    document.getElementById("editor")?.removeAttribute("inert");
  });
  return form;
}

// apply makes the change that the user agreed to. The version fixes what is dropped. What breaks also
// depends on roles, calls and consumers, so the plan is made again.
async function apply(session, text, plan) {
  const consent = { drops: losesData(plan) ? "allow" : "refuse", breaks: plan.dependants?.length ? "allow" : "refuse" };
  const again = now => planForm(session, text, now, "Nothing was applied, because the plan has changed. Review it again.");
  if (consent.drops === "allow" || consent.breaks === "allow") {
    const { changed, plan: now = {} } = await put(session, text, { dry_run: true });
    if (changed && risks(now) !== risks(plan)) return again(now);
  }
  for (let waits = 0; ; waits++) {
    try {
      return applied(session, text, await put(session, text, consent));
    } catch (refused) {
      const p = refused.problem;
      if (!waits && ["drops_data", "breaks_dependants"].includes(p?.code)) return again(p.plan);
      // Once the change runs, only rows that break it show that it has failed.
      const unknown = p && (waits ? !p.rows_broken : refused.mayHaveRun);
      if (!unknown) throw refused;
      if (p.outcome !== "unknown" || !p.schema_change || waits === mostWaits) return [refusal(p), h("p", null, "The change may have been applied, or still be running. Review it again to find out.")];
      await pause(1000); // the same text waits for the change that is running
    }
  }
}

function applied(session, text, { version }) {
  if (drafts.get(session.group)?.text === text) drafts.delete(session.group);
  Object.assign(session, { version, original: text });
  return h("div", { class: "done stack" }, h("p", null, h("strong", null, "Applied."), ` The schema has version ${version}.`),
    h("p", null, "Download this text if you want to keep its comments, or to find the lines that aborts name."));
}
