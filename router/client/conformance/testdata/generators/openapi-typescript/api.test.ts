import assert from "node:assert/strict";
import { test } from "node:test";
import createClient from "openapi-fetch";
import type { components, paths } from "./generated/api";
import { baseUrl, group, token } from "./settings";

const client = createClient<paths>({ baseUrl, headers: { Authorization: `Bearer ${token}` } });
const params = { path: { group } };
const transact = (body: components["schemas"]["Transaction"]) => client.POST("/v1/groups/{group}/transactions", { params, body });

test("a transaction runs once", async () => {
  const open = { id: "open/alice", procedure: "open", params: { id: "alice", owner: "Alice", balance: 100 } };
  const first = await transact(open);
  assert.equal(first.data?.status, "committed");
  assert.deepEqual((await transact(open)).data, first.data);
  const { data } = await client.GET("/v1/groups/{group}/transactions/{id}", { params: { path: { group, id: open.id } } });
  assert.equal(data?.revision, first.data.revision);
});

test("an import needs no field that has a default", async () => {
  const { data } = await transact({ import: { table: "accounts", rows: [{ id: "bob", owner: "Bob", balance: "9007199254740993" }] } });
  assert.equal(data?.status, "committed");
});

test("a query", async () => {
  const { data } = await client.POST("/v1/groups/{group}/query", {
    params,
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
  const rows = "/v1/groups/{group}/tables/{table}/rows";
  const path = { group, table: "accounts" };
  const owners: unknown[] = [];
  let after: string | undefined;
  do {
    const { data } = await client.GET(rows, { params: { path, query: { limit: 1, after } } });
    assert.ok(data && !("_revision" in data));
    owners.push(...data.rows.map((row) => row.owner));
    after = data.next;
  } while (after);
  assert.deepEqual(owners, ["Alice", "Bob"]);
  const { data } = await client.GET(rows, { params: { path, query: { key: ["alice"] } } });
  assert.ok(data && "_revision" in data);
  assert.equal(data.balance, 100);
});

test("an abort", async () => {
  const { error } = await transact({ procedure: "transfer", params: { from: "alice", to: "bob", amount: 101 } });
  assert.deepEqual([error?.status, error?.code, error?.outcome], [409, "insufficient_funds", "not_applied"]);
});

test("rejections", async () => {
  const { error } = await transact({ procedure: "transfer", params: { from: "alice", to: "bob", amount: true } });
  assert.deepEqual([error?.status, error?.retryable, error?.errors?.[0]?.pointer], [422, false, "/params/amount"]);
  const anonymous = await createClient<paths>({ baseUrl }).GET("/v1/groups");
  assert.equal(anonymous.error?.code, "unauthenticated");
});

test("another media type", async () => {
  const { data } = await client.POST("/v1/groups/{group}/sql", {
    params,
    body: { sql: "select owner from accounts where id = ?", params: ["alice"] },
    headers: { Accept: "text/csv" },
    parseAs: "text",
  });
  assert.equal(data, "owner\r\nAlice\r\n");
});
