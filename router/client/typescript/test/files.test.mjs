import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { get } from "node:http";
import { test } from "node:test";
import { Client } from "lockstep-client";
import { mock, problem, root, run, sendJson } from "./support.mjs";

const sumOf = (bytes) => createHash("sha256").update(bytes).digest("hex");
const content = randomBytes(600_000);
const stored = { path: "a", size: content.length, sha256: sumOf(content), revision: 7 };
const failed = (code, outcome = "not_applied") => ({ code, outcome });
const isLast = (request) => request.query.has("sha256");

/** Returns the files of a cluster whose nodes have these handlers. */
async function filesOf(t, handlers, options) {
  const servers = await Promise.all(handlers.map((handle) => mock(t, handle)));
  const client = new Client({ servers, ...options });
  t.after(() => client.close());
  return client.group("g").files;
}

function accept(request, response) {
  if (isLast(request)) sendJson(response, stored, 201);
  else sendJson(response, { status: "incomplete" }, 202);
}

/** Answers a range of a file. After most bytes it breaks the connection, or stays silent. */
function serve({ bytes = content, sha256 = sumOf(bytes), most = Infinity, silent = false } = {}) {
  return (request, response) => {
    const [, first, last] = /(\d+)-(\d*)/.exec(request.headers.range);
    const part = bytes.subarray(Number(first), last ? Number(last) + 1 : undefined);
    response.writeHead(206, {
      etag: `"${sha256}"`,
      "content-length": part.length,
      "content-range": `bytes ${first}-${Number(first) + part.length - 1}/${bytes.length}`,
      "last-modified": new Date().toUTCString(),
      "lockstep-file-revision": 7,
    });
    if (part.length <= most) response.end(part);
    else response.write(part.subarray(0, most), () => silent || response.socket.end());
  };
}

test("put repeats each part under one key, also after a lost last answer", async (t) => {
  const seen = [];
  const flaky = (request, response) => (seen.push(request) % 2 ? request.socket.destroy() : accept(request, response));
  const files = await filesOf(t, [flaky, flaky]);
  assert.deepEqual(await files.put("a", [content]), stored);
  assert.equal(new Set(seen.map((request) => request.headers["idempotency-key"])).size, 1);
  const answered = seen.filter((_, i) => i % 2);
  assert.ok(content.equals(Buffer.concat(answered.map((request) => request.bytes))));
  assert.equal(answered[0].headers["content-range"], "bytes 0-262143/*");
  assert.match(answered.at(-1).headers["content-range"], /-599999\/600000$/);
  assert.equal(answered.at(-1).query.get("sha256"), stored.sha256);

  await files.put("a", content.subarray(0, 256 << 10));
  assert.equal(seen.at(-1).headers["content-range"], undefined);
});

test("only the last part can leave the outcome unknown", async (t) => {
  const gateway = await filesOf(t, [(_, response) => response.writeHead(500).end()]);
  await assert.rejects(gateway.put("a", content), failed("unexpected_answer"));
  const lose = (request, response) => (isLast(request) ? request.socket.destroy() : accept(request, response));
  const losing = await filesOf(t, [lose], { timeout: 400 });
  await assert.rejects(losing.put("a", content, { id: "k" }), { ...failed("unavailable", "unknown"), id: "k" });

  const refuse = (more) => (_, response) => sendJson(response, problem("changed", more), 412);
  const recorded = await filesOf(t, [lose, refuse({ id: "k", revision: 8 })]);
  await assert.rejects(recorded.put("a", "x", { id: "k" }), failed("changed"));
  const unrecorded = await filesOf(t, [lose, refuse()]);
  await assert.rejects(unrecorded.put("a", "x"), failed("changed", "unknown"));
});

test("a source that fails or hangs never finishes the upload", async (t) => {
  const seen = [];
  const files = await filesOf(t, [(request, response) => seen.push(request) && accept(request, response)]);
  async function* source(then) {
    yield content;
    await then();
  }
  const failing = source(() => Promise.reject(new Error("the disk broke")));
  await assert.rejects(files.put("a", failing), /the disk broke/);
  const stop = new AbortController();
  const hanging = source(() => new Promise(() => stop.abort()));
  await assert.rejects(files.put("a", hanging, { signal: stop.signal }), failed("cancelled"));
  for (const wrong of [null, {}, ["text"]]) await assert.rejects(files.put("a", wrong), TypeError);
  for (const path of ["", "/a", "a//b", "a/../b"]) await assert.rejects(files.put(path, "x"), /is no path/);
  assert.ok(seen.length > 0 && !seen.some(isLast));
});

test("text that is cut inside a character is refused, not stored with another one", async (t) => {
  const seen = [];
  const server = await mock(t, (request, response) => {
    seen.push(request);
    accept(request, response);
  });
  const client = new Client({ servers: [server] });
  t.after(() => client.close());
  const cut = "ok 😀".slice(0, -1);
  await assert.rejects(client.group("g").files.put("a", cut), /the content has half of a surrogate pair/);
  await assert.rejects(client.request("PUT", "/v1/roles/a", { body: cut }), /the body has half of a surrogate pair/);
  assert.deepEqual(seen, []);
});

test("get continues after broken and silent connections", async (t) => {
  const resumed = (request, response) => {
    assert.equal(request.headers["if-match"], `"${stored.sha256}"`);
    serve({ most: 250_000 })(request, response);
  };
  const files = await filesOf(t, [serve({ most: 300_000, silent: true }), resumed], { attemptTimeout: 300 });
  const file = await files.get("a");
  assert.ok(content.equals(Buffer.from(await new Response(file.stream()).arrayBuffer())) && file.verified);
  await assert.rejects(file.bytes(), /only once/);
  const range = await (await filesOf(t, [serve({ most: 400 })])).get("a", { offset: 5, length: 1000 });
  assert.ok(content.subarray(5, 1005).equals(await range.bytes()));
});

test("get never completes corrupt, replaced or stuck content", async (t) => {
  const other = randomBytes(content.length);
  const changed = (_, response) => sendJson(response, problem("changed"), 412);
  const fromStart = (_, response) => serve()({ headers: { range: "0-" } }, response);
  for (const [code, ...handlers] of [
    ["checksum_mismatch", serve({ bytes: other, sha256: stored.sha256 })],
    ["changed", serve({ most: 1000 }), changed],
    ["changed", serve({ most: 1000 }), serve({ bytes: other })],
    ["unexpected_answer", serve({ most: 1000 }), fromStart],
    ["unavailable", serve({ most: 0 })],
  ]) {
    const file = await (await filesOf(t, handlers)).get("a", { timeout: code === "unavailable" ? 300 : 10_000 });
    let count = 0;
    await assert.rejects(async () => {
      for await (const chunk of file) count += chunk.length;
    }, failed(code));
    assert.ok(count < content.length && !file.verified);
  }
});

test("a closed or cancelled download throws", async (t) => {
  const files = await filesOf(t, [serve({ most: 1000, silent: true })]);
  const stop = new AbortController();
  for (const end of [(file) => file.close(), () => stop.abort()]) {
    const file = await files.get("a", { signal: stop.signal });
    await assert.rejects(async () => {
      for await (const _ of file) end(file);
    }, failed("cancelled"));
  }
});

test("without Node's hash, crypto.subtle verifies up to 32 MiB", async () => {
  const code = `
    process.getBuiltinModule = undefined;
    const { Sha256 } = await import("./dist/sha256.js");
    for (const size of [1, 32 << 20]) {
      const hash = new Sha256();
      for (const data of [new Uint8Array(size), Uint8Array.of(1)]) hash.update(data);
      console.log(await hash.hex());
    }`;
  const output = await run(process.execPath, ["--input-type=module", "--eval", code], { cwd: root });
  assert.equal(output, `${sumOf(Uint8Array.of(0, 1))}\nundefined`);
});

test("content that ends early or has another size is not stored", async (t) => {
  const seen = [];
  const files = await filesOf(t, [(request, response) => seen.push(request) && accept(request, response)]);
  for (const size of [0, 256 << 10, content.length - 1, content.length + 1]) {
    await assert.rejects(files.put("a", [content], { size }), failed("upload_conflict"));
  }
  const cut = await mock(t, (request, response) => {
    response.writeHead(200, { "content-length": 1000, connection: request.query.get("connection") });
    response.write("x", () => response.socket.end());
  });
  for (const connection of ["close", "keep-alive"]) {
    const address = `${cut.replace(/^(http:\/\/)?/, "http://")}/?connection=${connection}`;
    await assert.rejects(files.put("a", (await fetch(address)).body));
    await assert.rejects(files.put("a", await new Promise((resolve) => get(address, resolve))));
  }
  assert.ok(!seen.some(isLast));
  assert.deepEqual(await files.put("a", [content], { size: content.length }), stored);
});

test("put cancels an upload unless its caller needs the id", async (t) => {
  let id;
  const cancelled = [];
  const files = await filesOf(t, [
    (request, response) => {
      if (request.method === "DELETE") return cancelled.push(request.query.get("id")) && response.writeHead(404).end();
      id = request.headers["idempotency-key"];
      return isLast(request) ? request.socket.destroy() : accept(request, response);
    },
  ]);
  function* failing(fail) {
    yield content;
    fail();
  }
  const breaks = () => assert.fail("the disk broke");
  await assert.rejects(files.put("a", failing(breaks), { id: "mine" }), /the disk broke/);
  await assert.rejects(files.put("a", content, { timeout: 1000 }), failed("unavailable", "unknown"));
  assert.deepEqual(cancelled, []);
  await assert.rejects(files.put("a", failing(breaks)), /the disk broke/);
  assert.deepEqual(cancelled.splice(0), [id]);
  const stop = new AbortController();
  await assert.rejects(
    files.put(
      "a",
      failing(() => stop.abort()),
      { signal: stop.signal },
    ),
    failed("cancelled"),
  );
  assert.deepEqual(cancelled, [id]);
});

test("put makes its parts fit the caller's limit", async (t) => {
  for (const [most, refusal, progress, refusals] of [
    [50_000, { max_bytes: 50_000 }, {}, 1],
    [50_000, {}, {}, 3], // an older node doesn't name the limit
    [300_000, {}, { max_bytes: 300_000 }, 0],
  ]) {
    const seen = [];
    const files = await filesOf(t, [
      (request, response) => {
        seen.push(request);
        if (request.bytes.length > most) {
          sendJson(response, problem("too_large", { limit: "max_bytes", retryable: false, ...refusal }), 413);
        } else if (isLast(request)) accept(request, response);
        else sendJson(response, { status: "incomplete", ...progress }, 202);
      },
    ]);
    assert.deepEqual(await files.put("a", [content]), stored);
    const taken = seen.filter((request) => request.bytes.length <= most);
    assert.ok(content.equals(Buffer.concat(taken.map((request) => request.bytes))));
    assert.deepEqual([seen.length - taken.length, seen.at(-1).query.get("sha256")], [refusals, stored.sha256]);
  }
  const tooLarge = problem("too_large", { limit: "max_bytes", retryable: false });
  const hopeless = await filesOf(t, [(_, response) => sendJson(response, tooLarge, 413)]);
  await assert.rejects(hopeless.put("a", "text"), failed("too_large"));
});
