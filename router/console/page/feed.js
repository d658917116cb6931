// Reads a table's change feed, and keeps a page current with it.

import { askForEnd, endLine, path, token, Refused } from "./api.js";
import { read } from "./exact.js";

const second = 1000;
const quietMs = 15 * second; // a copy that is cut off has no changes either, so only a read shows that the rows are current
const pollMs = 5 * second, leastPauseMs = 400;

const noAnswer = () => new Refused({ title: "No answer", code: "unreachable", detail: "This node does not answer.", retryable: true }, 0);

/** changes yields the documents of a table's feed until it ends or the signal fires. It throws Refused. */
export async function* changes(table, options, signal) {
  const stop = new AbortController(), headers = { Accept: "application/x-ndjson", ...askForEnd, ...token() && { Authorization: "Bearer " + token() } };
  try {
    const address = path("groups", table.group, "changes") + "?" + new URLSearchParams({ tables: table.name, ...options });
    const answer = await fetch(address, { headers, cache: "no-store", signal: AbortSignal.any([signal, stop.signal]) });
    if (!answer.ok) throw new Refused({ code: String(answer.status), detail: `HTTP status ${answer.status}.`, ...read(await answer.text()) }, answer.status);
    const reader = answer.body.pipeThrough(new TextDecoderStream()).getReader();
    for (let rest = "", part; !(part = await reader.read()).done;) {
      const lines = (rest + part.value).split("\n");
      rest = lines.pop();
      for (const line of lines.filter(Boolean)) {
        if (line === endLine) return;
        const event = read(line);
        if (event.code) throw new Refused(event, event.status);
        yield event;
      }
    }
    if (answer.headers.has("Lockstep-End")) throw noAnswer();
  } catch (e) {
    if (!signal.aborted) throw e.problem ? e : noAnswer();
  } finally {
    stop.abort();
  }
}

// until waits for a time or for the signal.
const until = (ms, signal) => new Promise(done => {
  const end = () => {
    clearTimeout(timer);
    signal.removeEventListener("abort", end);
    done();
  }, timer = setTimeout(end, signal.aborted ? 0 : ms);
  signal.addEventListener("abort", end);
});

// nextChange closes the feed at its first change, so a busy table costs no more than a quiet one.
async function nextChange(table, from, signal) {
  const quiet = new AbortController(), timer = setTimeout(() => quiet.abort(), quietMs);
  try {
    for await (const event of changes(table, { from }, AbortSignal.any([signal, quiet.signal]))) if (event.changes?.length || event.schema) return event;
    return null;
  } finally {
    clearTimeout(timer);
  }
}

/**
 * keepCurrent calls refresh now and after changes of the table, until the signal fires.
 * @param {(event?: object) => Promise<number | null>} refresh returns the revision that it has read, or null if it failed
 * @param {(state: "live" | "polling") => void} tell polling: the caller may not read the feed, or it fails
 */
export async function keepCurrent(table, refresh, tell, signal) {
  for (let event, failures = 0, forbidden = false; !signal.aborted;) {
    const began = Date.now(), revision = await refresh(event);
    event = null;
    failures = revision === null ? failures + 1 : 0;
    await until(Math.min(Math.max(forbidden ? pollMs : leastPauseMs, failures * second, 5 * (Date.now() - began)), quietMs), signal); // slow views rest longer
    if (failures || forbidden || signal.aborted) continue;
    try {
      event = await nextChange(table, revision, signal);
      if (!signal.aborted) tell("live");
    } catch (refused) {
      if (!refused.problem) throw refused;
      forbidden = refused.status === 403;
      tell("polling");
      if (refused.status) await until(pollMs, signal);
    }
  }
}
