// Uploads and downloads.

import { call, failure, newID, path, Refused, token } from "./api.js";
import { download, query } from "./dom.js";
import { pause } from "./dialog.js";
import { get } from "./refresh.js";

const partBytes = 1 << 20; // small enough for smooth progress on a slow line
const leastPartBytes = 1 << 10; // below it, a proxy's refusal doesn't lead to smaller parts
const silence = 60000; // milliseconds without progress, as at the node
const attempts = 8; // for one part, a second apart, which outlasts a failover

const broken = () => new Refused({ title: "No answer", code: "unreachable", detail: "The connection to this node broke.", retryable: true }, 0);

// send returns a successful Response, or throws Refused. The token travels only in a header.
async function send(method, address, { headers, body, signal = AbortSignal.timeout(silence) } = {}) {
  if (token()) headers = { ...headers, Authorization: "Bearer " + token() };
  const answer = await fetch(address, { method, headers, body, signal, cache: "no-store" }).catch(() => { throw broken(); });
  if (answer.ok) return answer;
  const problem = await answer.json().catch(() => null);
  throw new Refused(problem?.code ? problem : { title: "The request failed", code: String(answer.status), detail: `HTTP status ${answer.status}.` }, answer.status);
}

/** fileAddress refuses . and .., because the browser would resolve them to another route. @param {"files"|"uploads"} kind */
export function fileAddress(group, kind, name) {
  const names = name.split("/");
  if (names.some(n => ["", ".", ".."].includes(n))) throw failure("Invalid path", "invalid", `${name} is no path. Put single slashes between names, and use neither . nor ..`);
  return path("groups", group, kind, ...names);
}

/**
 * upload stores a file in parts, and continues after a failover. It returns false if progress has stopped it.
 * @param {File} file
 * @param {boolean} replace
 * @param {(bytes: number) => boolean} progress
 */
export async function upload(group, name, file, replace, progress) {
  const address = fileAddress(group, "files", name), id = newID();
  let part = Math.min(partBytes, (await get("/v1/auth")).caller?.max_bytes || partBytes);
  const headers = { "Idempotency-Key": id, "Content-Type": file.type || "application/octet-stream", ...!replace && { "If-None-Match": "*" } };
  const cancel = () => call("DELETE", fileAddress(group, "uploads", name) + query({ id })).catch(() => {}); // otherwise it is listed as unfinished
  for (let sent = 0, failed = 0; progress(sent);) {
    const end = Math.min(file.size, sent + part), range = file.size > part && { "Content-Range": `bytes ${sent < end ? `${sent}-${end - 1}` : "*"}/${file.size}` };
    try {
      const answer = await send("PUT", address, { headers: { ...headers, ...range }, body: file.slice(sent, end) });
      if (answer.status !== 202) return true;
      const { received } = await answer.json().catch(() => { throw broken(); });
      if (received <= sent) throw broken();
      [sent, failed] = [received, 0];
    } catch (refused) {
      if (refused.problem?.code === "413" && end - sent > leastPartBytes) part = (end - sent) >> 1; // a proxy's limit
      else if (refused.problem?.retryable && ++failed < attempts) await pause(1000); // the node skips the bytes that it has
      else throw (cancel(), refused);
    }
  }
  await cancel();
  return false;
}

/** save downloads a file as plain bytes, so the browser never renders it. It ends early if progress returns false. @param {(bytes: number) => boolean} progress */
export async function save(group, name, progress) {
  const stop = new AbortController();
  let got = 0, timer;
  const alive = () => {
    clearTimeout(timer);
    timer = setTimeout(() => stop.abort(), silence);
  };
  const count = new TransformStream({
    transform(piece, out) {
      alive();
      if (progress(got += piece.length)) out.enqueue(piece);
      else stop.abort();
    },
  });
  try {
    alive();
    const answer = await send("GET", fileAddress(group, "files", name), { signal: stop.signal });
    const content = await new Response(answer.body.pipeThrough(count)).blob().catch(() => { throw broken(); });
    if (!stop.signal.aborted) download(name.split("/").pop(), "application/octet-stream", [content]);
  } finally {
    clearTimeout(timer);
  }
}
