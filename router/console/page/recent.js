// Throughput, latency and lag of the last hour, from polling the status and from the groups' recorded history.

import { call, path, ahead } from "./api.js";
import { read } from "./exact.js";
import { noteNode, noteGroup, nodeEvent, assignment } from "./happenings.js";

const minute = 60000;
const kept = 61 * minute; // the longest range, and one more point
const points = 100; // of a chart
const valid = 15000; // milliseconds for which a value stands; the next record may be ten seconds later
const mostSamples = 800; // of a group, before older ones are thinned out
const leap = 900000; // revisions skip a million when a group is rebuilt, which isn't throughput
export const mostHistories = 12; // groups whose history one page loads

const groups = new Map(); // name → [{at, revision, lags: {node: revisions}}], ascending
const delays = []; // {at, p50_ms, p99_ms}
const loaded = new Map(); // group → minutes of its history that were asked for
let loading = false, tasksAsked = false, heard = 0;
export let opened = null; // the time of the first status
export const beats = new Map(); // node → its latest statuses; undefined if a poll failed

const now = () => Date.now() + ahead();
const isOld = sample => sample.at < now() - kept;
const addBeat = (name, status) => beats.set(name, [...beats.get(name) ?? [], status].slice(-40));

/** missed records a poll that failed. */
export function missed() {
  for (const name of beats.keys()) addBeat(name, undefined);
  heard = 0;
}

/** note records a status. @param {object} status */
export function note(status) {
  const at = now(), names = new Set(status.groups.map(g => g.name));
  if (at - heard > valid) { // the history fills the gap
    loaded.clear();
    tasksAsked = false;
  }
  heard = at;
  opened ??= at;
  for (const n of status.nodes) {
    addBeat(n.name, n.code === "watching" ? undefined : n.status);
    noteNode(n, at);
  }
  for (const g of status.groups) {
    const lags = Object.fromEntries(g.partitions.filter(p => p.kind !== "witness").map(p => [p.node, p.lag]));
    // A node that is starting or cut off knows only an old revision. That would look like an outage.
    const current = g.partitions.some(p => p.role === "primary" && p.status === "available");
    if (current) sample(g.name, { at, revision: Math.max(g.revision, ...g.partitions.map(p => p.revision)), lags });
    noteGroup(g, at, current);
  }
  for (const name of groups.keys()) if (!names.has(name)) groups.delete(name);
  if (status.latency?.p99_ms) delays.push({ at, ...status.latency });
  while (delays.length && isOld(delays[0])) delays.shift();
}

function sample(name, s) {
  const list = groups.get(name) ?? [];
  s.revision = Math.max(s.revision, list.at(-1)?.revision ?? 0); // the answering node may be behind
  list.push(s);
  groups.set(name, list.length > mostSamples ? thinned(list) : list);
}

// thinned keeps every sample of the shortest range. Of older ones it keeps a few, with the greatest lags.
function thinned(list) {
  const out = [], fine = list.at(-1).at - 5 * minute;
  for (const s of list.filter(s => !isOld(s))) {
    const before = out.at(-1);
    if (!before || s.at >= fine || s.at - before.at >= 9000) out.push(s);
    else for (const [node, lag] of Object.entries(s.lags)) before.lags[node] = Math.max(before.lags[node] ?? 0, lag);
  }
  return out;
}

/**
 * past loads the history for times when the page was closed or had no answer. It asks for each group once,
 * and for one at a time, so that the polls of the status never wait for a connection.
 * @param {string[]} names @param {number} minutes
 */
export async function past(names, minutes) {
  if (loading || !heard) return;
  loading = true;
  try {
    if (!tasksAsked) tasksAsked = await settled(pastTasks());
    for (const name of names.slice(0, mostHistories)) {
      if (!(loaded.get(name) >= minutes) && await settled(pastOf(name, minutes))) loaded.set(name, minutes);
    }
  } finally {
    loading = false;
  }
}

// settled says whether a request needn't be repeated. After a refusal, the charts have only what the page has seen.
const settled = request => request.then(() => true, async refused => {
  if (!refused.problem) throw refused;
  if (refused.problem.retryable) await new Promise(done => setTimeout(done, 3000));
  return !refused.problem.retryable;
});

async function pastTasks() {
  const { tasks } = await call("GET", "/v1/tasks");
  for (const t of tasks) for (const a of t.history ?? []) assignment(t.group, { task: t.task, ...a });
}

async function pastOf(name, minutes) {
  const found = recorded(await call("GET", path("groups", name, "history") + `?since=${minutes}m`, { accept: "application/x-ndjson" }));
  const known = groups.get(name) ?? [], missing = found.filter(s => !known.some(k => Math.abs(k.at - s.at) < 3000));
  groups.delete(name);
  for (const s of [...known, ...missing].sort((a, b) => a.at - b.at)) if (!isOld(s)) sample(name, s);
}

// recorded returns the samples of a history, and notes its events.
function recorded(text) {
  const found = [];
  let copies = {};
  for (const line of text.split("\n").filter(Boolean).map(read)) {
    const at = Date.parse(line.at);
    if (line.begin) copies = {};
    for (const [name, n] of Object.entries(line.nodes ?? {})) {
      // In a primary's first record, "suspect" may only mean that it hasn't heard the node yet.
      // The first record of all has states, not changes.
      const changed = copies[name] ? copies[name].status !== n?.status : found.length > 0 && n?.status !== "suspect";
      const returning = copies[name]?.status === "unavailable" && n?.status === "suspect"; // not a new failure
      if (n && changed && !returning) nodeEvent(name, n.status, at, "");
      if (n) copies[name] = n;
      else delete copies[name];
    }
    if (!line.nodes) continue;
    const holders = Object.entries(copies).filter(([, n]) => n.partition);
    found.push({ at, revision: Math.max(0, ...holders.map(([, n]) => n.partition.revision ?? 0)),
      lags: Object.fromEntries(holders.map(([name, n]) => [name, n.partition.lag ?? 0])) });
  }
  return found;
}

/** edges are the times between the points of a chart. They are aligned, so that points don't jitter. @param {number} minutes @returns {number[]} */
export function edges(minutes) {
  const slice = minutes * minute / points, end = Math.floor(now() / slice) * slice;
  return Array.from({ length: points + 1 }, (_, i) => end - (points - i) * slice);
}

/** rate is a group's transactions per second over the last seconds. @param {string} name @returns {number|null} */
export function rate(name) {
  const list = groups.get(name) ?? [], b = list.at(-1), a = list.findLast(s => s.at <= b.at - 4000) ?? list[0];
  return b?.at === heard && b.at > a.at && b.revision - a.revision < leap ? 1000 * (b.revision - a.revision) / (b.at - a.at) : null;
}

/** rates returns the transactions per second of these groups together. @param {string[]} names @param {number[]} times @returns {(number|null)[]} */
export function rates(names, times = edges(5)) {
  const sums = new Array(points).fill(null);
  for (const name of names) {
    const at = revisions(groups.get(name) ?? [], times);
    sums.forEach((sum, i) => {
      const more = at[i] === null || at[i + 1] === null ? null : at[i + 1] - at[i];
      if (more !== null && more < leap) sums[i] = (sum ?? 0) + more * 1000 / (times[1] - times[0]);
    });
  }
  return sums;
}

// revisions interpolates a group's revision at the given times. A gap shows the average rate.
function revisions(samples, times) {
  let i = 0;
  return times.map(t => {
    while (i < samples.length && samples[i].at < t) i++;
    const [a, b] = [samples[i - 1], samples[i]];
    return a && b ? a.revision + (b.revision - a.revision) * (t - a.at) / (b.at - a.at) : null;
  });
}

/** lags returns a copy's greatest lag in each slice of time. @param {string} group @param {string} node @param {number[]} times */
export const lags = (group, node, times) => sliced(groups.get(group) ?? [], s => s.lags[node], times);

/** latencies returns the greatest value of a percentile in each slice of time. @param {"p50_ms"|"p99_ms"} key @param {number[]} times */
export const latencies = (key, times) => sliced(delays, d => d[key], times);

function sliced(list, valueOf, times) {
  const slice = times[1] - times[0], out = new Array(points).fill(null);
  for (const s of list) {
    const i = Math.floor((s.at - times[0]) / slice), value = valueOf(s);
    if (value !== undefined && i >= 0 && i < points) out[i] = Math.max(out[i] ?? 0, value);
  }
  let known = -Infinity;
  out.forEach((value, i) => {
    if (value === null) return;
    if ((i - known - 1) * slice < valid) out.fill(out[known], known + 1, i);
    known = i;
  });
  return out;
}
