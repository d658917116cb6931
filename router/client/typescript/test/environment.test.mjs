// smoke.mjs connects from the environment with TLS, in each runtime.
import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { Client } from "lockstep-client";
import { folder, mock, problem, sendJson } from "./support.mjs";

function setEnvironment(values) {
  for (const name of ["SERVER", "GROUP", "TOKEN", "TOKEN_FILE", "CACERT", "CERT", "KEY"]) {
    process.env[`LOCKSTEP_${name}`] = values[name] ?? "";
  }
}

test("a task connects from its environment", async (t) => {
  const SERVER = await mock(t, ({ url, headers }, response) => {
    sendJson(response, { id: "a", status: "committed", revision: 1, result: `${headers.authorization} ${url}` });
  });
  const TOKEN_FILE = join(await folder(t), "token");
  await writeFile(TOKEN_FILE, "stored\n");
  for (const TOKEN of ["given", undefined]) {
    setEnvironment({ SERVER, GROUP: "bank", TOKEN, TOKEN_FILE });
    const client = Client.fromEnvironment();
    t.after(() => client.close());
    const { result } = await client.group().transact({ steps: [] });
    assert.equal(result, `Bearer ${TOKEN ?? "stored"} /v1/groups/bank/transactions`);
    await assert.rejects(async () => client.group(undefined).transact({ steps: [] }), TypeError);
  }
});

test("a wrong environment names its variable", () => {
  for (const [name, value] of Object.entries({ SERVER: "", TOKEN_FILE: "-", CACERT: "-", CERT: "package.json" })) {
    setEnvironment({ SERVER: "127.0.0.1:1", [name]: value });
    assert.throws(() => Client.fromEnvironment(), new RegExp(`LOCKSTEP_${name}`));
  }
  setEnvironment({ SERVER: "127.0.0.1:1" });
  assert.throws(() => Client.fromEnvironment().group(), /LOCKSTEP_GROUP/);
  assert.throws(() => Client.fromEnvironment({ token: "other" }), /no option "token"/);
});

/** Returns a client whose node delivers two messages, and then refuses all changes. */
async function fencedClient(t) {
  let received = false;
  const servers = await mock(t, ({ url }, response) => {
    if (url.endsWith("/c")) return sendJson(response, { mode: "shared" });
    if (received || !url.endsWith("/receive")) return sendJson(response, problem("fenced", { status: 409 }), 409);
    received = true;
    sendJson(response, { lease: "900ms", messages: ["A", "B"].map((receipt) => ({ receipt, value: 1, attempt: 1 })) });
  });
  const client = new Client({ servers });
  t.after(() => client.close());
  return client;
}

test("a fenced worker stops at once", async (t) => {
  for (const refused of ["extend", "retry"]) {
    const signals = [];
    const errors = [];
    const handle = async (_, signal) => {
      signals.push(signal);
      if (refused === "retry") throw new Error("failed");
      await once(signal, "abort");
    };
    const consumer = (await fencedClient(t)).group("g").topic("t").consumer("c");
    const onError = (error) => errors.push(error.message);
    await assert.rejects(consumer.work(handle, { batch: 2, onError }), { code: "fenced", fenced: true });
    assert.deepEqual([signals.length, errors], [1, refused === "retry" ? ["failed"] : []]);
    if (refused === "extend") assert.ok(signals[0].reason.fenced);
  }
});

test("hold ends if its caller is fenced", async (t) => {
  const task = (await fencedClient(t)).task("t");
  await assert.rejects(task.hold(assert.fail, { node: "n1", onError: assert.fail }), { fenced: true });
});
