// On Node, batches of reads bypass node:http.
import assert from "node:assert/strict";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import http from "node:http";
import net from "node:net";
import { test } from "node:test";
import { Client } from "lockstep-client";
import { ChunkedAnswer } from "../dist/transport-sockets.js";
import { eventually, isBatch, mock, root, run, sendJson } from "./support.mjs";

const head = "HTTP/1.1 200 OK\r\nContent-Type: application/x-ndjson\r\nTransfer-Encoding: chunked\r\n\r\n";
const line = (index) => `{"index":${index},"status":200,"revision":7,"body":{"revision":7,"result":"batch €"}}\n`;
const chunk = (text, extension = "") => `${Buffer.byteLength(text).toString(16)}${extension}\r\n${text}\r\n`;
const half = head + chunk(line(0));
const usual = `${half}${chunk(line(1), ";a=b")}0\r\nA: b\r\n\r\n`;
const together = ["batch €", "batch €"];
const alone = ["alone", "alone"];

async function parse(bytes, nextSize) {
  const ignore = () => {};
  const answer = new ChunkedAnswer(ignore, ignore);
  const chunks = [];
  try {
    for (let at = 0, ended = false; !ended;) {
      if (at === bytes.length) return "incomplete";
      const piece = bytes.subarray(at, at + nextSize());
      at += piece.length;
      ended = answer.add(piece);
    }
  } catch (error) {
    assert.match(error.message, /^the answer /);
    return error.message;
  }
  await answer.read((piece) => chunks.push(piece));
  return `${answer.status} ${Buffer.concat(chunks)}`;
}

test("the pieces in which an answer arrives don't matter", async () => {
  let seed = 1;
  const below = (n) => {
    seed = (seed * 48271) % 2147483647;
    return seed % n;
  };
  const small = () => 1 + below(12);
  for (let round = 0; round < 1000; round++) {
    const bytes = Buffer.from(usual);
    assert.equal(await parse(bytes, small), `200 ${line(0)}${line(1)}`);
    assert.equal(await parse(bytes.subarray(0, below(bytes.length)), small), "incomplete");
    bytes.write("\r\n0f;:- x"[below(9)], below(bytes.length));
    assert.equal(await parse(bytes, small), await parse(bytes, () => Infinity), `round ${round}`);
  }
});

/** reply gets the socket of each batch. The server never closes one by itself. */
async function start(t, reply = (socket) => socket.write(usual)) {
  const batches = [];
  const server = await mock(t, (request, response) => {
    if (!isBatch(request)) return sendJson(response, { revision: 7, result: "alone" });
    batches.push(request);
    reply(request.socket);
  });
  const client = new Client({ servers: server, dialPatience: 0, batches: true });
  t.after(() => client.close());
  const read = (options) =>
    Promise.all([..."ab"].map(async (key) => (await client.group("g").row("t", key, options)).result));
  const closed = () => eventually("the end of the connection", () => batches[0].socket.destroyed);
  return { server, batches, read, closed };
}

test("batches bypass node:http and share a connection", async (t) => {
  const { batches, read } = await start(t);
  assert.deepEqual([await read(), await read()], [together, together]);
  assert.equal(batches[0].headers.connection, undefined); // node:http always sends it
  assert.ok(batches[0].socket === batches[1].socket);
});

test("a patched node:http sees the batch", async (t) => {
  const { read } = await start(t);
  await read();
  const { request } = http;
  const patched = t.mock.method(http, "request", (...args) => request(...args));
  assert.deepEqual(await read(), together);
  assert.equal(patched.mock.callCount(), 1);
});

test("a subscriber sees the batch", async (t) => {
  const { read } = await start(t);
  const see = t.mock.fn();
  subscribe("http.client.request.start", see);
  t.after(() => unsubscribe("http.client.request.start", see));
  assert.deepEqual(await read(), together);
  assert.equal(see.mock.callCount(), 1);
});

for (const [name, text, later] of [
  ["stray bytes behind the answer", usual + half],
  ["Connection: close", usual.replace("OK", "OK\r\nConnection: close")],
  ["stray bytes on an idle connection", usual, (socket) => socket.write(half)],
  ["the end of an idle connection", usual, (socket) => socket.end()],
]) {
  test(`the next batch connects again after ${name}`, async (t) => {
    t.mock.method(net.Socket.prototype, "setTimeout", () => {}); // or the client would close any idle connection
    const { batches, read, closed } = await start(t, (socket) => socket.write(text));
    assert.deepEqual(await read(), together);
    if (later) {
      later(batches[0].socket);
      await closed();
    }
    assert.deepEqual(await read(), together);
    assert.ok(batches[0].socket !== batches[1].socket);
  });
}

for (const [name, reply, want = alone] of [
  ["no answer", (socket) => socket.resetAndDestroy()],
  ["half an answer", (socket) => socket.end(half), [together[0], "alone"]],
  ["another protocol", "SSH-2.0\r\n\r\n"],
  ["an endless head", "x".repeat(20_000)],
  ["a broken chunk", `${head}-1\r\n`],
  ["an interim answer", `HTTP/1.1 103 Early Hints\r\n\r\n${usual}`],
  ["a refusal", "HTTP/1.1 403 Forbidden\r\nContent-Length: 2\r\n\r\nno"],
  ["a length", head.replace("Transfer-Encoding: chunked", "Content-Length: 9")],
  ["compression", usual.replace("OK", "OK\r\nContent-Encoding: br")],
  ["a page", half.replace("application/x-ndjson", "text/html")],
]) {
  test(`reads go alone after ${name}`, async (t) => {
    const { read, closed } = await start(t, typeof reply === "string" ? (socket) => socket.write(reply) : reply);
    assert.deepEqual(await read(), want);
    await closed();
  });
}

test("a certificate that is refused after the handshake counts as no connection", async (t) => {
  const { mock: connect } = t.mock.method(net, "connect");
  const alert = Object.assign(new Error("refused"), { code: "ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED" });
  const { read } = await start(t, () => connect.calls[0].result.destroy(alert));
  await assert.rejects(read(), /in 1 attempts: refused/);
});

test("an abort closes the connection", async (t) => {
  const controller = new AbortController();
  const { read, closed } = await start(t, () => controller.abort());
  await assert.rejects(read({ signal: controller.signal }));
  await closed();
});

test("an idle connection doesn't keep the process alive", async (t) => {
  const { server, batches } = await start(t);
  const script = `import { Client } from "lockstep-client";
    const group = new Client({ servers: "${server}" }).group("g");
    for (const table of "tu") await Promise.all([group.row(table, "a"), group.row(table, "b")]);
    console.log(process.getActiveResourcesInfo().join());`;
  assert.doesNotMatch(await run(process.execPath, ["--input-type=module", "-e", script], { cwd: root }), /TCP/);
  assert.equal(batches.length, 2);
});
