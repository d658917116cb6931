// Uses everything that depends on the runtime. Node, Deno and Bun run it against the cluster of live.test.mjs.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import process from "node:process";
import { Client } from "lockstep-client";

const { env } = process;
const name = process.argv[2];
const [ca, cert, key] = [env.LOCKSTEP_CACERT, env.LOCKSTEP_CERT, env.LOCKSTEP_KEY].map((file) => readFileSync(file));
const options = { servers: env.LOCKSTEP_SERVER, token: () => env.LOCKSTEP_TOKEN, tls: { ca, cert, key } };

for (const compression of [undefined, "gzip"]) {
  const client = new Client({ ...options, compression });
  const shop = client.group("shop");
  const prefix = `${name}-${compression}`;
  const { revision } = await shop.call("record", { key: prefix });
  await assert.rejects(shop.call("record", { key: prefix }), { code: "already_exists", outcome: "not_applied" });
  assert.deepEqual((await shop.sql("select ? + 1 as n", [2n ** 53n])).rows, [{ n: 2n ** 53n + 1n }]);

  const keys = Array.from({ length: 50 }, (_, i) => `${prefix}-${i}`);
  const documents = keys.map((key) => ({ procedure: "record", params: { key } }));
  for await (const line of shop.stream(documents)) assert.equal(line.outcome.result, line.document.params.key);
  const stop = new AbortController();
  const following = async () => {
    for await (const event of shop.changes({ from: revision, signal: stop.signal })) {
      assert.equal(event.changes[0].new.key, keys.shift());
      if (keys.length === 0) stop.abort();
    }
  };
  await assert.rejects(following, { code: "cancelled" });
  // A feed that is left must not keep the process alive.
  for await (const _ of shop.changes({ from: revision })) break;

  const together = ["x", "y", "z"].map((letter) => prefix + letter.repeat(200));
  const outcomes = await Promise.allSettled([prefix, ...together].map((key) => shop.call("record", { key })));
  assert.deepEqual(
    outcomes.map(({ value, reason }) => value?.result ?? reason.code),
    ["already_exists", ...together],
  );

  const text = prefix.repeat(30_000);
  await shop.files.put(prefix, new Blob([text]));
  const file = await shop.files.get(prefix);
  assert.ok((await file.text()) === text && file.verified);
  client.close();
}

env.LOCKSTEP_GROUP = "shop";
const task = Client.fromEnvironment({ timeout: 20_000 });
assert.equal((await task.group().call("record", { key: `${name}-task` })).group, "shop");
task.close();

const stranger = new Client({ ...options, tls: { cert, key }, dialPatience: 0 });
const outcome = name === "node" ? "not_applied" : "unknown";
await assert.rejects(stranger.group("shop").call("record", { key: "never" }), {
  code: "unavailable",
  outcome,
  message: /tls\.ca/,
});
stranger.close();
console.log("ok");
