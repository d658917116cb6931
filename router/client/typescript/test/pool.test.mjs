// The connections of Node's transport.
import assert from "node:assert/strict";
import http from "node:http";
import { test } from "node:test";
import { Client } from "lockstep-client";
import { eventually, mock, sendJson } from "./support.mjs";

/** read returns the number of the connection that it has used. far has the server's ends. */
async function start(t, headers = {}) {
  const far = [];
  const servers = await mock(t, ({ socket }, response) => {
    if (!far.includes(socket)) far.push(socket);
    response.setHeaders(new Headers({ connection: "keep-alive", ...headers }));
    sendJson(response, { _revision: far.indexOf(socket) });
  });
  const client = new Client({ servers, batches: false, onRetry: (_, error) => assert.fail(error) });
  t.after(() => client.close());
  return { client, far, read: async (options) => (await client.group("g").row("t", 1, options))._revision };
}

test("a connection serves one request at a time, until close", async (t) => {
  const { client, far, read } = await start(t);
  assert.deepEqual([await read(), await read()], [0, 0]);
  assert.deepEqual(await Promise.all([read(), read()]), [0, 1]);
  const ends = far.map((socket) => new Promise((resolve) => socket.on("end", resolve)));
  client.close();
  await Promise.all(ends);
});

test("a connection is given up before its server would close it", async (t) => {
  for (const headers of [{ "keep-alive": "timeout=1" }, { connection: "close" }]) {
    const { read } = await start(t, headers);
    assert.deepEqual([await read(), await read()], [0, 1]);
  }
});

test("an idle connection that the server ends or resets fails no request", async (t) => {
  const requests = t.mock.method(http, "request");
  for (const end of ["end", "resetAndDestroy"]) {
    const { far, read } = await start(t);
    await read();
    far[0][end]();
    await eventually("the close", () => requests.mock.calls.at(-1).result.socket.destroyed);
    assert.equal(await read(), 1);
  }
});

test("an idle connection with a stray answer is not used again", async (t) => {
  const requests = t.mock.method(http, "request");
  const { far, read } = await start(t);
  await read();
  const near = requests.mock.calls[0].result.socket;
  const before = near.bytesRead;
  far[0].write('HTTP/1.1 200 OK\r\ncontent-length: 15\r\n\r\n{"_revision":9}');
  await eventually("the stray answer", () => near.bytesRead > before);
  assert.equal(await read(), 1);
});
