import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { collect, eventually, root, run } from "../support.mjs";

const smoke =
  (runtime, ...args) =>
  async (_, { env }) => {
    const program = runtime === "node" ? process.execPath : join(root, "test/runtimes/node_modules/.bin", runtime);
    const quiet = { ...env, DENO_NO_UPDATE_CHECK: "1", DO_NOT_TRACK: "1" };
    assert.equal(await run(program, [...args, "test/smoke.mjs", runtime], { cwd: root, env: quiet }), "ok");
  };

export default {
  async "certificates and tokens are checked before anything is applied"(_, { connect, options }) {
    const { ca, cert, key } = options.tls;
    const write = (more) =>
      connect({ dialPatience: 0, ...more })
        .group("shop")
        .call("record", { key: "never" });
    await assert.rejects(write({ tls: { cert, key } }), {
      code: "unavailable",
      outcome: "not_applied",
      message: /tls\.ca/,
    });
    await assert.rejects(write({ tls: { ca }, timeout: 2000 }), { code: "unavailable" });
    await assert.rejects(write({ token: undefined }), { code: "unauthenticated", outcome: "not_applied" });
  },

  async "a session has fewer rights, and is renewed when it expires"(_, { client, connect }) {
    const sessions = [];
    const token = async () => {
      sessions.push(await client.session({ role: "reader", expires: sessions.length ? 60_000 : 2000 }));
      return sessions.at(-1).token;
    };
    const shop = connect({ token, shareToken: true }).group("shop");
    await assert.rejects(shop.call("record", { key: "never" }), { code: "forbidden", outcome: "not_applied" });
    await eventually(
      "a second session",
      async () => (await shop.row("records", "never")) === null && sessions.length === 2,
    );
  },

  async "compressed bodies, answers and streams arrive"(_, { connect }) {
    const client = connect({ compression: "gzip" });
    const text = "é".repeat(50_000);
    const document = { steps: [], params: { text }, return: "params.text" };
    const answer = await client.request("POST", "/v1/groups/shop/query", { body: document });
    assert.deepEqual([answer.body.result, answer.header("content-encoding")], [text, "gzip"]);
    const [line] = await collect(client.group("shop").stream([document]));
    assert.equal(line.outcome.result, text);
    assert.equal((await collect(client.group("shop").changes({ from: 0 }), 1)).length, 1);
    assert.match((await client.request("GET", "/metrics")).body, /^# /);
  },

  "Node runs the smoke test": smoke("node"),
  "Deno runs the smoke test": smoke("deno", "run", "--no-lock", "--allow-net=127.0.0.1", "--allow-read", "--allow-env"),
  "Bun runs the smoke test": smoke("bun", "run", "--no-install"),

  async "the examples of the README run"(_, { env }) {
    const readme = await readFile(join(root, "README.md"), "utf8");
    const code = [...readme.matchAll(/^```js\n(.*?)^```/gms)].map((match) => match[1]).join("\n");
    const promised = [...code.matchAll(/console\.log\(.*\/\/ (.*)/g)].map((match) => match[1]);
    const output = await run(process.execPath, ["--input-type=module", "--eval", code], { cwd: root, env });
    assert.deepEqual(output.split("\n"), promised);
  },
};
