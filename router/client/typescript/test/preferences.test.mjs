import assert from "node:assert/strict";
import { test } from "node:test";
import { Client } from "lockstep-client";
import { drizzle } from "lockstep-client/drizzle";
import { mock, problem, sendJson } from "./support.mjs";

const sqlCalls = {
  sql: (group) => group.sql("select 1"),
  streamSql: (group) => group.streamSql("select 1"),
  execute: (group) => group.execute([{ sql: "select 1" }]),
  transaction: (group) => group.transaction((tx) => tx.sql("select 1")),
  watch: (group) => new Promise((resolve, reject) => group.watch({ sql: "select 1" }, resolve, { onError: reject })),
};

/** Returns the header Prefer of a call's request. */
async function preferenceOf(t, options, call) {
  let prefer;
  const servers = await mock(t, (request, response) => {
    prefer = request.headers.prefer;
    sendJson(response, problem("unknown_group", { status: 404 }), 404);
  });
  const client = new Client({ servers, ...options });
  t.after(() => client.close());
  await assert.rejects(call(client.group("g")), { code: "unknown_group" });
  return prefer;
}

for (const [name, call] of Object.entries(sqlCalls)) {
  test(`${name} asks for typed expressions only with the option`, async (t) => {
    assert.equal(await preferenceOf(t, {}, call), undefined);
    assert.equal(await preferenceOf(t, { typedExpressions: true }, call), "expressions=typed");
    const both = { typedExpressions: true, headers: { Prefer: "order=written" } };
    assert.equal(await preferenceOf(t, both, call), "order=written, expressions=typed");
  });
}

test("a call's own preference doesn't replace typed expressions", async (t) => {
  const call = (group) => group.sql("select 1", [], { headers: { prefer: "order=written" } });
  assert.equal(await preferenceOf(t, { typedExpressions: true }, call), "order=written, expressions=typed");
});

test("Drizzle asks for typed expressions without the option", async (t) => {
  for (const call of [
    (group) => drizzle(group).all("select 1").execute(),
    (group) => drizzle(group).run("delete from t").execute(),
    (group) => drizzle(group).transaction((tx) => tx.run("delete from t")),
  ]) {
    const unwrapped = (group) => call(group).catch((error) => Promise.reject(error.cause ?? error));
    assert.match(await preferenceOf(t, {}, unwrapped), /expressions=typed/, `${call}`);
  }
});

test("the option typedExpressions is a boolean", () => {
  assert.throws(() => new Client({ servers: "127.0.0.1:1", typedExpressions: "false" }), /must be true or false/);
});
