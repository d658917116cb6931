// SQL that writes: the preview, and the button that commits it.

import { call, path } from "./api.js";
import { write } from "./exact.js";
import { h, button, grid, number, plural, refusal } from "./dom.js";
import { abort } from "./outcome.js";
import { effects } from "./results.js";
import { result } from "./sqlresult.js";
import { submission } from "./submit.js";
import { gaps, readable } from "./transact.js";

const longest = 200; // characters of a statement that are repeated in an answer

/**
 * @typedef {object} Job
 * @property {string} group
 * @property {import("./sqlsplit.js").Statement[]} statements
 * @property {Element} place for the answers
 * @property {AbortSignal} signal withdraws the preview
 * @property {(locked: boolean) => void} lock keeps the editor from replacing the answer to a commit
 */

// The commits without a known outcome: submission → job. A new commit gets a new id, and might write twice.
const undecided = new Map();
addEventListener("beforeunload", e => undecided.size > 0 && e.preventDefault());
const keyOf = ({ group, statements }) => write([group, statements.map(s => s.sql)]);

// doubts shows the group's undecided commits. Any of them may be what the editor now says in other words.
const doubts = job => [...undecided].filter(([, old]) => old.group === job.group).map(([sent, { statements }]) => unknown({ ...job, statements }, sent));

const changes = ({ verb }) => ["insert", "update", "delete"].includes(verb);

/** preview runs the statements as a dry run, unless they are undecided. @param {Job} job @returns {Promise<any>} */
export async function preview(job) {
  const repeated = [...undecided.values()].some(old => keyOf(old) === keyOf(job)), shown = !repeated && await dryRun(job);
  return [doubts(job), shown];
}

async function dryRun(job) {
  const { group, statements, signal } = job, body = { statements: statements.map(({ sql }) => ({ sql })) };
  let schema, tried;
  try {
    [schema, tried] = await Promise.all([readable(group), call("POST", path("groups", group, "execute") + "?dry_run=true", { body, signal })]);
  } catch (refused) {
    const p = refused.problem;
    if (!p || signal.aborted) throw refused;
    return p.code === "forbidden" && p.step === "dry_run" ? blind(job, body, p) : [refusal(p), culprit(job, p)];
  }
  signal.throwIfAborted();
  if (tried.status === "would_abort") return aborted(job, "Would abort", tried, "This was a dry run. Nothing was written.");
  const expecting = { statements: statements.map((s, i) => ({ sql: s.sql, expect_changes: changes(s) ? tried.result[i].changes : undefined })) };
  const rows = tried.rows.length + (tried.omitted?.rows ?? 0);
  return [
    h("div", { class: "warning stack" },
      h("p", { role: "status" }, h("strong", null, "Preview."), ` It would write ${plural(rows, "row")}, including cascades. Nothing is written yet.`),
      h("p", null, "Commit runs the statements again, on the rows as they are then. If a count below differs then, nothing is written."),
      h("div", { class: "buttons" }, offer(job, expecting))),
    tried.held && h("p", { class: "warning" }, "It would have to wait: ", tried.held),
    counts(job, tried, "Would change"), gaps(tried), effects(schema, tried), results(job, tried),
  ];
}

// blind is for a caller with rights on only some rows.
function blind(job, body, problem) {
  const agreed = h("input", { type: "checkbox", id: "blind" }), go = offer(job, body);
  go.disabled = true;
  agreed.addEventListener("change", () => { go.disabled = !agreed.checked; });
  return h("div", { class: "warning stack" }, h("p", { role: "status" }, h("strong", null, "There is no preview:"), " ", problem.detail, "."),
    h("p", null, "Nothing is written yet. You can commit what your roles permit, but nothing limits the number of changed rows."),
    h("label", { class: "check" }, agreed, "Commit without seeing the rows"), h("div", { class: "buttons" }, go));
}

// offer returns the button that commits a body, until the signal withdraws it.
function offer(job, body) {
  const go = button({ id: "commit", class: "main" }, "Commit", () => commit(job, submission(job.group, body, "execute")));
  job.signal.addEventListener("abort", () => {
    if (go.isConnected) show(job, doubts(job), h("p", { class: "quiet", role: "status" }, "The preview is withdrawn, and nothing was written. Press Run for a new one."));
  });
  return go;
}

// commit does without busy, whose "Working …" would replace the id.
async function commit(job, sent) {
  undecided.set(sent, job);
  show(job, h("p", { class: "quiet", role: "status" }, "Committing under the id ", h("code", null, sent.id), " …"));
  job.lock(true);
  try {
    const shown = await answer(job, sent);
    if (!sent.unknown) undecided.delete(sent);
    show(job, shown, doubts(job));
  } finally {
    job.lock(false);
  }
}

async function answer(job, sent) {
  try {
    const done = await sent.send();
    return [h("p", { class: "done", role: "status" }, h("strong", null, "Committed"), ` as revision ${number(done.revision)}. `, h("small", null, "Id ", h("code", null, done.id))),
      counts(job, done, "Changed"), results(job, done)];
  } catch (refused) {
    const p = refused.problem;
    if (!p) throw refused;
    if (sent.unknown) return refusal(p);
    if (p.type !== "/problems/aborted") return [refusal(p), culprit(job, p), h("p", null, "Nothing was written. Press Run for a new preview.")];
    return aborted(job, "Aborted", p, p.code === "unexpected_changes" && "The count differs from that of the preview. ",
      "Nothing was written. Press Run for a new preview.");
  }
}

const unknown = (job, sent) => h("div", { class: "warning stack" },
  h("p", { role: "status" }, h("strong", null, "The outcome is unknown."), " These statements may have been committed:"),
  h("pre", { tabindex: 0, role: "group", "aria-label": "Statements" }, job.statements.map(s => s.sql).join(";\n")),
  h("p", null, "Sending them again keeps the id ", h("code", null, sent.id), ", so they are executed only once. A new commit of the same change may write twice. A reload forgets the id; after one, look it up under Transaction."),
  h("div", { class: "buttons" }, button({ class: "main again" }, "Send again", () => commit(job, sent))));

// show replaces the elements, since fill would keep a button that sends another commit.
const show = ({ place }, ...parts) => place.replaceChildren(h("div", { class: "stack" }, parts));

const short = sql => h("code", null, sql.length > longest ? sql.slice(0, longest) + " …" : sql);

// culprit shows the statement that a refusal or an abort is about.
function culprit({ statements }, { step, errors }) {
  const i = /^\/?statements[[/](\d+)/.exec(step ?? errors?.[0]?.pointer)?.[1], s = statements[i];
  return s && h("div", { class: "source" }, h("small", null, `Statement ${Number(i) + 1}, which begins in line ${s.line}`), short(s.sql));
}

const aborted = (job, title, why, ...words) => abort({}, title, { ...why, step: null, source: null }, [], culprit(job, why), h("p", null, words));

const counts = ({ statements }, { result: list }, title) =>
  grid(["Statement", title, "SQL"], statements.map((s, i) => [i + 1, changes(s) ? plural(list[i].changes, "row") : "–", short(s.sql)]));

// results shows each statement's warnings, and the rows that it returns.
const results = ({ group }, { revision, result: list }) => list.map((one, i) => [
  one.warnings?.map(text => h("p", { class: "warning" }, `Statement ${i + 1}: ${text}`)),
  one.columns && result(group, { revision, ...one }, { part: `Result of statement ${i + 1}` }),
]);
