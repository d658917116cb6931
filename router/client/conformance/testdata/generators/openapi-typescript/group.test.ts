import assert from "node:assert/strict";
import { test } from "node:test";
import createClient from "openapi-fetch";
import type { paths } from "./generated/group";
import { baseUrl, token } from "./settings";

const client = createClient<paths>({ baseUrl, headers: { Authorization: `Bearer ${token}` } });
const placeOrder = "/v1/groups/openapi-typescript/procedures/place_order";

test("a typed call runs once", async () => {
  const request = { params: { header: { "Idempotency-Key": "order-1" } }, body: { id: "9007199254740993", item: "tea" } };
  const { data } = await client.POST(placeOrder, request);
  assert.ok(data);
  assert.deepEqual([data.result.id, data.result.item.toUpperCase(), data.result.discount], ["9007199254740993", "TEA", null]);
  assert.deepEqual((await client.POST(placeOrder, request)).data, data);
});

test("typed rows", async () => {
  const { data } = await client.GET("/v1/groups/openapi-typescript/tables/orders/rows", { params: { query: { index: "by_item", prefix: ["tea"] } } });
  assert.deepEqual(data?.rows.map((row) => row.item.toUpperCase()), ["TEA"]);
});

test("an abort", async () => {
  const { error } = await client.POST(placeOrder, { body: { id: 2, item: "", discount: null } });
  assert.equal(error?.code, "no_item");
});

test("the compiler and the server reject the same params", async () => {
  // @ts-expect-error: item is a string
  const { error } = await client.POST(placeOrder, { body: { id: 2, item: 5 } });
  assert.equal(error?.status, 422);
});
