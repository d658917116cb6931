// A group's schedules, delayed calls and expiring rows, and the runs of one schedule.

import { path } from "./api.js";
import { h, clock, grid, is, number, plural } from "./dom.js";
import { write } from "./exact.js";
import { act } from "./dialog.js";
import { link, listing, moment } from "./parts.js";
import { get, refreshing } from "./refresh.js";

const every = 1000; // milliseconds between refreshes
const listed = 20, longest = 200; // calls shown in each list, and characters of their params

// timers polls by itself, because a caller that may read all tables may have no right to the status.
export function timers(body, group, [only]) {
  const read = (given, ...segments) => get(path("groups", group, ...segments), given);
  const calls = (count, failed) => count > 0 ? read({ limit: listed, failed }, "later") : { calls: [] };
  body.append(refreshing(every, async () => {
    if (only) {
      const s = await read({}, "schedules", only);
      return [s.all_paused && paused(group), scheduleList(group, [s]), runList(s)];
    }
    const t = await read({}, "timers"), [failed, all] = await Promise.all([calls(t.calls.failed, true), calls(t.calls.pending)]);
    return [t.paused && paused(group), scheduleList(group, t.schedules, !t.paused && button("pauseTimers", "Pause all timers", group)),
      delayed(group, t.calls, failed.calls, all.calls.filter(c => c.status !== "failed")), expiring(t.expiry)];
  }));
}

const button = (action, words, group, name) => act(action, words + " …", name, { group, name }, name ? "small" : "small end");

const paused = group => h("div", { id: "paused", class: "warning head" },
  h("span", null, h("strong", null, "Timers are paused."), " No schedule or delayed call runs, and expired files and messages stay. Rows still expire."), button("resumeTimers", "Resume", group));

const when = time => time ? moment(time) : "–";
const marks = { committed: "committed", pending: "notice", running: "notice", retrying: "warning", missed: "warning" };
const outcome = (state, error) => [is(marks[state] ?? state, state), error && h("small", null, h("code", null, error.code), error.message && " " + error.message),
  error?.source?.map(s => h("small", null, h("code", null, s.file ? `${s.file}:${s.line}` : `line ${s.line}`), " ", s.place))];

// progress shows how far a run over a table has come.
const progress = ({ rows, outcome }) => rows && h("small", null, [plural(rows.called, "row") + " called",
  ...["waiting", "failed", "skipped"].filter(state => rows[state] > 0).map(state => `${number(rows[state])} ${state}`),
  ...outcome === "running" && rows.last_key ? ["up to " + rows.last_key] : []].join(", "));

function scheduleList(group, schedules, action) {
  return h("section", { id: "schedules" }, h("div", { class: "head" }, h("h2", null, "Schedules"), action),
    listing(["Schedule", "When", "Last run", "Outcome", "Next run", "Committed", "Failed", "Missed", "Actions"], schedules.map(s => scheduleRow(group, s)),
      ["There are no schedules. Declare them in the schema: ", h("code", null, 'schedules: {interest: {cron: "0 3 * * *", call: accrue}}')], "timers"));
}

function scheduleRow(group, s) {
  const last = s.runs.find(r => r.outcome !== "missed"); // missed runs must not hide a failure
  return [
    [link(["groups", group, "timers", s.name], {}, s.name), h("small", null, "calls " + s.procedure + (s.over ? " over " + s.over : ""))],
    [s.cron ? [h("code", null, s.cron), h("small", null, s.time_zone)] : "every " + s.every, h("small", null, "if missed: " + s.missed_policy)],
    when(last?.due), last ? [outcome(last.outcome, last.error), progress(last)] : "–",
    s.paused || s.all_paused ? is("warning", "paused") : s.unreadable ? [is("unknown"), h("small", null, s.unreadable)] : when(s.next),
    number(s.committed), number(s.failed), number(s.missed),
    [s.paused ? button("resumeTimers", "Resume", group, s.name) : button("pauseTimers", "Pause", group, s.name),
      s.has_failed_rows ? button("retryRows", "Retry", group, s.name) : last?.error && !last.rows && button("retryRun", "Retry", group, s.name)],
  ];
}

function runList(s) {
  return h("section", { id: "runs" }, h("h2", null, "Last runs"), listing(["Due", "Outcome", "Last attempt", "Aborted attempts", "Revision"], s.runs.map(r => [
    [clock(r.due), r.manual && h("small", null, "extra run")], [outcome(r.outcome, r.error), progress(r), r.missed > 1 && h("small", null, `${number(r.missed)} runs up to this one`)],
    r.time && !r.missed ? clock(r.time) : "–", number(r.aborted), r.revision ? number(r.revision) : "–",
  ]), "The schedule has not run yet.", "timers"));
}

function delayed(group, counts, failed, pending) {
  const left = counts.failed + counts.pending - failed.length - pending.length;
  const rows = [...failed, ...pending].map(c => {
    const params = write(c.params);
    return [c.id, [c.procedure, h("small", null, h("code", null, params.length > longest ? params.slice(0, longest) + " …" : params))],
      outcome(c.status, c.error), when(c.next), `${c.aborted} of ${c.attempts}`, c.error && button("retryCall", "Retry", group, c.id)];
  });
  return h("section", { id: "calls" },
    h("div", { class: "head" }, h("h2", null, "Delayed calls"), counts.failed > 0 && h("span", { class: "tag warn" }, number(counts.failed) + " failed"),
      h("span", { class: "quiet" }, `${number(counts.pending)} pending, ${number(counts.made)} made`, counts.next && [", the next is due at ", clock(counts.next)])),
    listing(["Id", "Calls", "Status", "Next attempt", "Attempts used", "Actions"], rows, "No call is waiting.", "timers"),
    left > 0 && h("p", { class: "quiet" }, `… and ${plural(left, "more call")}: `, h("code", null, "lockstep later list " + group)));
}

function expiring({ removed, tables }) {
  return h("section", { id: "expiry", class: "timers" }, h("div", { class: "head" }, h("h2", null, "Expiring rows"), h("span", { class: "quiet" }, number(removed) + " removed")),
    grid(["Table", "Next expiry"], tables.map(t => [t.name, when(t.next)]), "No table has rows that expire."));
}
