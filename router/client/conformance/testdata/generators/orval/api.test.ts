import assert from "node:assert/strict";
import { test } from "node:test";
import { followChanges, getOutcome, getRows, listGroups, putRole, query, transact, type Transaction } from "./generated/api";
import { group, token } from "./settings";

const options = { headers: { Authorization: `Bearer ${token}` } };
const send = (document: Transaction) => transact(group, document, {}, options);

test("a transaction runs once", async () => {
  const open = { id: "open/alice", procedure: "open", params: { id: "alice", owner: "Alice", balance: 100 } };
  const first = await send(open);
  assert.ok(first.status === 200);
  assert.equal(first.data.status, "committed");
  assert.deepEqual((await send(open)).data, first.data);
  assert.equal((await getOutcome(group, open.id, options)).data.revision, first.data.revision);
});

test("an import", async () => {
  const { data } = await send({ import: { table: "accounts", rows: [{ id: "bob", owner: "Bob", balance: "9007199254740993" }] } });
  assert.equal(data.status, "committed");
});

test("a query", async () => {
  const document = {
    steps: [{ get: { table: "accounts", key: ["params.id"], as: "account" } }],
    params: { id: "bob", less: "1" },
    return: "account.balance - params.less",
  };
  const answer = await query(group, { ...document, types: { less: "int" } }, {}, options);
  assert.ok(answer.status === 200);
  assert.equal(answer.data.result, "9007199254740992");
});

test("pages and a row", async () => {
  const owners: unknown[] = [];
  let after: string | undefined;
  do {
    const page = await getRows(group, "accounts", { limit: 1, after }, options);
    assert.ok(page.status === 200 && !("_revision" in page.data));
    owners.push(...page.data.rows.map((row) => row.owner));
    after = page.data.next;
  } while (after);
  assert.deepEqual(owners, ["Alice", "Bob"]);
  const row = await getRows(group, "accounts", { key: ["alice"] }, options);
  assert.ok(row.status === 200 && "_revision" in row.data);
  assert.equal(row.data.balance, 100);
});

test("an abort", async () => {
  const answer = await send({ procedure: "transfer", params: { from: "alice", to: "bob", amount: 101 } });
  assert.ok(answer.status === 409);
  assert.deepEqual([answer.data.code, answer.data.outcome], ["insufficient_funds", "not_applied"]);
});

test("rejections", async () => {
  const answer = await send({ procedure: "transfer", params: { from: "alice", to: "bob", amount: true } });
  assert.ok(answer.status === 422);
  assert.deepEqual([answer.data.retryable, answer.data.errors?.[0]?.pointer], [false, "/params/amount"]);
  const anonymous = await listGroups();
  assert.ok(anonymous.status === 401);
  assert.equal(anonymous.data.code, "unauthenticated");
});

test("a document whose name is in the path", async () => {
  const call = ["open", { procedure: "transfer", when: "params.amount <= 50" }];
  const answer = await putRole("teller", { role: "teller", group, call }, { dry_run: true }, options);
  assert.ok(answer.status === 200);
  assert.deepEqual(answer.data.document.call, call);
});

test("the change feed", async () => {
  const answer = await followChanges(group, { from: "0", follow: false }, options);
  assert.ok(answer.status === 200 && "stream" in answer);
  assert.match(await answer.stream.text(), /^data: .*"key":\["alice"\]/m);
});
