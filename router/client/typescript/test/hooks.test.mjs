// Code below the client may add each caller's credentials, so calls that pass it share no request.
import assert from "node:assert/strict";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { existsSync } from "node:fs";
import http from "node:http";
import https from "node:https";
import { join } from "node:path";
import { test } from "node:test";
import { Client } from "lockstep-client";
import { NodeTransport } from "../dist/transport-node.js";
import { isBatch, mock, root, run, sendJson } from "./support.mjs";

async function start(t) {
  const seen = [];
  const servers = await mock(t, (request, response) => {
    const id = isBatch(request) ? undefined : (request.query.get("key") ?? JSON.parse(request.body).id);
    seen.push(id ? `${id} as ${request.headers.authorization}` : "batch");
    sendJson(response, { id, status: "committed", revision: 1 }, id ? 200 : 404);
  });
  return { servers, seen };
}

const env = { ...process.env, DENO_NO_UPDATE_CHECK: "1", DO_NOT_TRACK: "1" };
const fetches = { before: ["nothing", "fetch", "bound fetch"], after: ["proxied fetch"] };

for (const [runtime, hooks, ...flags] of [
  ["node", { before: ["nothing", "request", "end", "agent"], after: ["request", "undici"] }],
  ["bun", fetches],
  ["deno", fetches, "run", "--no-lock", "--allow-net=127.0.0.1", "--allow-read", "--allow-env"],
]) {
  const program = runtime === "node" ? process.execPath : join(root, "test/runtimes/node_modules/.bin", runtime);
  const skip = !existsSync(program) && `${runtime} is not installed`;
  for (const when of ["before", "after"]) {
    for (const hook of hooks[when]) {
      test(`${runtime} with a hook in ${hook}, ${when} the import`, { skip }, async (t) => {
        const { servers, seen } = await start(t);
        await run(program, [...flags, "test/signing.mjs", servers, hook, when], { cwd: root, env });
        if (hook === "nothing") assert.equal(seen.filter((one) => one === "batch").length, 2);
        else assert.deepEqual(seen.sort(), ["bob as bob", "bob as bob", "eve as eve", "eve as eve"]);
      });
    }
  }
}

test("a hook counts for calls that already wait", async (t) => {
  const { servers, seen } = await start(t);
  const group = new Client({ servers }).group("g");
  const reads = [group.row("t", "a"), group.row("t", "b")];
  t.mock.method(http, "request");
  await Promise.all(reads);
  assert.ok(!seen.includes("batch"));
});

test("Node's transport notices hooks that come and go", (t) => {
  const transport = new NodeTransport();
  for (const [scheme, module] of Object.entries({ http, https })) {
    const hooked = () => transport.isHooked(`${scheme}://127.0.0.1:1`);
    for (const [owner, name] of [
      [module, "request"],
      [module.Agent.prototype, "getName"],
      [http.Agent.prototype, "addRequest"],
      [http.ClientRequest.prototype, "onSocket"],
      [http.OutgoingMessage.prototype, "setHeader"],
    ]) {
      const patch = t.mock.method(owner, name);
      assert.ok(hooked(), name);
      patch.mock.restore();
      assert.ok(!hooked(), name);
    }
    subscribe("http.client.request.created", hooked);
    assert.ok(hooked());
    unsubscribe("http.client.request.created", hooked);
  }
});
