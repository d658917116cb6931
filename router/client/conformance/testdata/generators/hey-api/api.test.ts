import assert from "node:assert/strict";
import { test } from "node:test";
import { createSession, followChanges, getOutcome, getRows, listGroups, query, transact, type Transaction } from "./generated/api";
import { client } from "./generated/api/client.gen";
import { baseUrl, group, token } from "./settings";

// The client sends auth only to operations whose description asks for it.
client.setConfig({ baseUrl, auth: token });
const send = (body: Transaction) => transact({ path: { group }, body });

test("a transaction runs once", async () => {
  const open = { id: "open/alice", procedure: "open", params: { id: "alice", owner: "Alice", balance: 100 } };
  const first = await send(open);
  assert.equal(first.data?.status, "committed");
  assert.deepEqual((await send(open)).data, first.data);
  assert.equal((await getOutcome({ path: { group, id: open.id } })).data?.revision, first.data.revision);
});

test("an import", async () => {
  const { data } = await send({ import: { table: "accounts", rows: [{ id: "bob", owner: "Bob", balance: "9007199254740993" }] } });
  assert.equal(data?.status, "committed");
});

test("a query", async () => {
  const { data } = await query({
    path: { group },
    body: {
      steps: [{ get: { table: "accounts", key: ["params.id"], as: "account" } }],
      params: { id: "bob", less: "1" },
      types: { less: "int" },
      return: "account.balance - params.less",
    },
  });
  assert.equal(data?.result, "9007199254740992");
});

test("pages and a row", async () => {
  const path = { group, table: "accounts" };
  const owners: unknown[] = [];
  let after: string | undefined;
  do {
    const { data } = await getRows({ path, query: { limit: 1, after } });
    assert.ok(data && !("_revision" in data));
    owners.push(...data.rows.map((row) => row.owner));
    after = data.next;
  } while (after);
  assert.deepEqual(owners, ["Alice", "Bob"]);
  const { data } = await getRows({ path, query: { key: ["alice"] } });
  assert.ok(data && "_revision" in data);
  assert.equal(data.balance, 100);
});

test("an abort", async () => {
  const { error } = await send({ procedure: "transfer", params: { from: "alice", to: "bob", amount: 101 } });
  assert.deepEqual([error?.status, error?.code, error?.outcome], [409, "insufficient_funds", "not_applied"]);
});

test("rejections", async () => {
  const { error } = await send({ procedure: "transfer", params: { from: "alice", to: "bob", amount: true } });
  assert.deepEqual([error?.status, error?.retryable, error?.errors?.[0]?.pointer], [422, false, "/params/amount"]);
  assert.equal((await listGroups({ auth: undefined })).error?.code, "unauthenticated");
});

test("the change feed with a session token", async () => {
  const { data: session, error } = await createSession({ body: { role: "reader", expires: "10m" } });
  assert.equal(session?.role, "reader", error?.detail);
  const query = { from: "0", follow: false, access_token: session.token };
  const { stream } = await followChanges({ path: { group }, query, auth: undefined, sseMaxRetryAttempts: 1 });
  const keys: unknown[] = [];
  for await (const event of stream) keys.push(...(event.changes ?? []).map((change) => change.key));
  assert.deepEqual(keys, [["alice"], ["bob"]]);
});
