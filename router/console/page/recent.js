// Data of the last minutes, from the groups' recorded history and from polling the status.

import { call, path, ahead } from "./api.js";
import { read } from "./exact.js";

export const minutes = 5;
const kept = minutes * 60000;
const slice = 3000; // milliseconds per point of a plot
const points = kept / slice;
const leap = 900000; // revisions skip a million when a group is rebuilt, which isn't throughput
const asked = 12; // limit of groups whose history is loaded
const mostEvents = 200;

const groups = new Map(); // name → [{at, revision, lags: {node: revisions}}], ascending
const counts = []; // {at, buckets: [[seconds, count]]} of transactions at this node
const delays = []; // {at, half, most}: p50 and p99 in milliseconds
const events = new Map();
const schemas = new Map();
export const beats = new Map(); // node → its latest statuses; undefined if a poll failed
const polled = new Map(); // node → {status, code, since, at, event} of the last poll

const now = () => Date.now() + ahead();
const isOld = sample => sample.at < now() - kept - slice;

const addBeat = (name, status) => beats.set(name, [...beats.get(name) ?? [], status].slice(-40));

// missed records a poll that failed.
export function missed() {
  for (const name of beats.keys()) addBeat(name, undefined);
}

function noteNode(n, at) {
  if (n.code === "watching") return addBeat(n.name, undefined); // the answering node has just started
  addBeat(n.name, n.status);
  const before = polled.get(n.name), why = n.status === "available" ? "" : n.reason;
  let event = before?.event;
  if (before?.status !== n.status || n.status === "available" && before.since !== n.since) {
    const since = Date.parse(n.since) || at;
    event = nodeEvent(n.name, n.status, before && since <= before.at ? at : since, why); // a change can't precede the last poll
  } else if (n.code === "down" && before.code !== "down") {
    event.why = why; // the first reason was a guess
  }
  polled.set(n.name, { status: n.status, code: n.code, since: n.since, at, event });
}

// note records a status.
export function note(status) {
  const at = now();
  for (const n of status.nodes) noteNode(n, at);
  for (const g of status.groups) {
    const lags = Object.fromEntries(g.partitions.filter(p => p.kind !== "witness").map(p => [p.node, p.lag]));
    // A node that is starting or cut off knows only an old revision. That would look like an outage.
    const current = g.partitions.some(p => p.role === "primary" && p.status === "available");
    if (current) sample(g.name, { at, revision: Math.max(g.revision, ...g.partitions.map(p => p.revision)), lags });
    for (const t of g.tasks ?? []) assignment(g.name, t);
    for (const p of g.partitions) {
      if (p.divergence) event(`differs/${g.name}/${p.divergence.replica}`, p.divergence.found, "bad", `The copy of ${g.name} on ${p.node} differed`, p.divergence.reason, g.name);
    }
    for (const r of g.recoveries ?? []) event(`rebuilt/${g.name}/${r.time}`, r.time, "warn", `${g.name} ${r.failover ? `failed over to site ${r.failover},` : "was rebuilt"} from the copy on ${r.node}`, r.by && "by " + r.by, g.name);
    const before = schemas.get(g.name);
    if (!current || !g.schema_version) continue; // a starting node doesn't know the version yet
    schemas.set(g.name, g.schema_version);
    if (before !== undefined && before < g.schema_version) event(`schema/${g.name}/${g.schema_version}`, at, "good", `${g.name} has schema version ${g.schema_version}`, "", g.name);
  }
  for (const name of groups.keys()) if (!status.groups.some(g => g.name === name)) groups.delete(name);
}

function sample(name, s) {
  const list = groups.get(name) ?? [];
  s.revision = Math.max(s.revision, list.at(-1)?.revision ?? 0); // the answering node may be behind
  list.push(s);
  while (isOld(list[0])) list.shift();
  groups.set(name, list);
}

// past loads the history for times when the page was closed or had no answer.
export async function past(status) {
  const { tasks } = await call("GET", "/v1/tasks");
  for (const t of tasks) for (const a of t.history ?? []) assignment(t.group, { task: t.task, ...a });
  await Promise.allSettled(status.groups.slice(0, asked).map(async g => {
    const text = await call("GET", path("groups", g.name, "history") + `?since=${minutes}m`, { accept: "application/x-ndjson" });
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
      found.push({ at, revision: Math.max(0, ...holders.map(([, n]) => n.partition.revision ?? 0)), lags: Object.fromEntries(holders.map(([name, n]) => [name, n.partition.lag ?? 0])) });
    }
    const known = groups.get(g.name) ?? [], missing = found.filter(s => !known.some(k => Math.abs(k.at - s.at) < slice));
    groups.delete(g.name);
    for (const s of [...known, ...missing].sort((a, b) => a.at - b.at)) if (!isOld(s)) sample(g.name, s);
  }));
}

// measure records the latency of this node's transactions since the last call.
export async function measure() {
  const text = await call("GET", "/metrics", { accept: "text/plain" });
  const found = text.matchAll(/^lockstep_http_request(?:_duration)?_seconds_bucket\{[^}]*route="transactions"[^}]*le="([^"]+)"[^}]*\} (\S+)$/gm);
  const latest = { at: now(), buckets: [...found].map(([, le, n]) => [le === "+Inf" ? Infinity : Number(le), Number(n)]) };
  const before = counts.findLast(c => c.at <= latest.at - slice + 500) ?? counts[0];
  counts.push(latest);
  while (counts.length > 8) counts.shift();
  if (before?.buckets.length !== latest.buckets.length) return;
  const since = latest.buckets.map(([le, n], i) => [le, n - before.buckets[i][1]]);
  if (since.some(([, n]) => n < 0)) return; // a restart has reset the counters
  delays.push({ at: latest.at, half: quantile(since, 0.5), most: quantile(since, 0.99) });
  while (isOld(delays[0])) delays.shift();
}

// quantile estimates a quantile of a cumulative histogram, in milliseconds.
function quantile(buckets, q) {
  const all = buckets.at(-1)?.[1];
  if (!(all > 0)) return null;
  let from = 0, under = 0;
  for (const [le, n] of buckets) {
    if (n >= q * all) return 1000 * (le === Infinity ? from : from + (le - from) * (q * all - under) / (n - under));
    [from, under] = [le, n];
  }
  return null;
}

// edges are the times between the points of a plot. They are aligned, so that points don't jitter.
function edges() {
  const end = Math.floor(now() / slice) * slice;
  return Array.from({ length: points + 1 }, (_, i) => end - (points - i) * slice);
}

// rates returns the transactions per second of these groups together.
export function rates(names) {
  const times = edges(), sums = new Array(points).fill(null);
  for (const name of names) {
    const at = revisions(groups.get(name) ?? [], times);
    sums.forEach((sum, i) => {
      const more = at[i] === null || at[i + 1] === null ? null : at[i + 1] - at[i];
      if (more !== null && more < leap) sums[i] = (sum ?? 0) + more * 1000 / slice;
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

// lags returns a copy's greatest lag in each slice of time.
export function lags(group, node) {
  return sliced((groups.get(group) ?? []).map(s => ({ at: s.at, value: s.lags[node] ?? null })));
}

export const latencies = () => ["half", "most"].map(key => sliced(delays.map(d => ({ at: d.at, value: d[key] }))));

function sliced(list) {
  const first = edges()[0], out = new Array(points).fill(null);
  for (const { at, value } of list) {
    const i = Math.floor((at - first) / slice);
    if (value !== null && i >= 0 && i < points) out[i] = Math.max(out[i] ?? 0, value);
  }
  let known = -Infinity; // a value is valid until the next record, which may be ten seconds later
  out.forEach((value, i) => {
    if (value === null) return;
    if (i - known <= 5) out.fill(out[known], known + 1, i);
    known = i;
  });
  return out;
}

// last is the newest value of a series, unless it is too old.
export const last = series => series.slice(-3).findLast(v => v !== null) ?? null;

function event(key, at, kind, what, why, group) {
  if (!events.has(key)) events.set(key, { at: typeof at === "number" ? at : Date.parse(at), kind, what, why, group });
}

function nodeEvent(name, status, at, why) {
  const kind = { available: "good", unavailable: "bad", suspect: "warn" }[status] ?? "idle";
  const e = { at, kind, what: `${name} is ${status}`, why, node: name, status };
  events.set(`node/${name}/${status}/${at}`, e);
  return e;
}

function assignment(group, a) {
  const kind = a.reason === "recovery" || !a.holder ? "warn" : "idle";
  const what = a.holder ? (a.task === "primary" ? `${a.holder} is primary of ${group}` : `${a.holder} has the task ${a.task} of ${group}`) : `Nobody has the task ${a.task} of ${group}`;
  event(`task/${group}/${a.task}/${a.epoch}/${a.holder}`, a.since, kind, what, [a.reason !== "normal" && a.reason, a.why].filter(Boolean).join(": "), group);
}

// changes drops events that repeat a node's state. Several groups record the same change, and a
// restarted node reports all others as available since its own start.
function changes(oldestFirst) {
  const previous = new Map();
  return oldestFirst.filter(e => {
    if (!e.node) return true;
    const before = previous.get(e.node) ?? { status: "available" };
    if (before.status === e.status) before.why = e.why || before.why;
    else previous.set(e.node, e);
    return before.status !== e.status;
  });
}

// happened returns the latest events of the cluster or of one group, the newest first.
export function happened(group, members) {
  const list = [...events.entries()].sort(([, a], [, b]) => b.at - a.at);
  for (const [key] of list.splice(mostEvents)) events.delete(key);
  return changes(list.map(([, e]) => e).reverse()).reverse().filter(e => !group || e.group === group || members?.includes(e.node));
}
