import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import http from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { setTimeout } from "node:timers/promises";
import { promisify } from "node:util";
import { gunzipSync } from "node:zlib";

export const root = join(import.meta.dirname, "..");

/** Runs a program that must succeed, and returns its output. */
export async function run(program, args, options) {
  try {
    return (await promisify(execFile)(program, args, { timeout: 240_000, ...options })).stdout.trim();
  } catch (error) {
    throw new Error(`${error.message}\n${error.stdout}`);
  }
}

export async function folder(t) {
  const path = await mkdtemp(join(tmpdir(), "lockstep-client-"));
  t.after(() => rm(path, { recursive: true, force: true }));
  return path;
}

export async function collect(iterable, count = Infinity) {
  const items = [];
  for await (const item of iterable) if (items.push(item) >= count) break;
  return items;
}

export async function eventually(what, condition) {
  for (const deadline = Date.now() + 30_000; !(await condition()); await setTimeout(10)) {
    assert.ok(Date.now() < deadline, `waited in vain for ${what}`);
  }
}

export async function listen(server) {
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `127.0.0.1:${server.address().port}`;
}

/** Starts a server whose handler gets the request with its whole body, and returns its address. */
export async function mock(t, handle) {
  const server = http.createServer(async (request, response) => {
    const bytes = await buffer(request).catch(() => undefined);
    const query = new URL(request.url, "http://mock").searchParams;
    if (bytes) handle(Object.assign(request, { bytes, body: bytes.toString(), query }), response);
  });
  t.after(() => server.close().closeAllConnections());
  return listen(server);
}

/** Sends lines, and then ends the answer, breaks it off or leaves it open. */
export function sendLines(response, lines, then = "end", headers = {}) {
  response.writeHead(200, { "content-type": "application/x-ndjson", ...headers });
  const text = lines.map((line) => (typeof line === "string" ? line : `${JSON.stringify(line)}\n`)).join("");
  response.flushHeaders();
  if (then === "end") response.end(text);
  else response.write(text, () => then === "break" && response.socket.end());
}

export function sendJson(response, body, status = 200) {
  response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body));
}

export const problem = (code, more) => ({ code, status: 503, outcome: "not_applied", retryable: false, ...more });

export const isBatch = (request) => request.url.endsWith("/batch");

/** Returns the lines of a batch. */
export function linesOf({ headers, bytes }) {
  const text = (headers["content-encoding"] === "gzip" ? gunzipSync(bytes) : bytes).toString();
  assert.equal(headers["content-type"], "application/x-ndjson");
  assert.ok(text.endsWith("\n"));
  return text
    .slice(0, -1)
    .split("\n")
    .map((line) => JSON.parse(line));
}
