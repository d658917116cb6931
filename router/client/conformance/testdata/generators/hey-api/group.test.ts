import assert from "node:assert/strict";
import { test } from "node:test";
import { callPlaceOrder, listOrders } from "./generated/group";
import { client } from "./generated/group/client.gen";
import { baseUrl, token } from "./settings";

client.setConfig({ baseUrl, auth: token });

test("a typed call runs once", async () => {
  const request = { headers: { "Idempotency-Key": "order-1" }, body: { id: "9007199254740993", item: "tea" } };
  const { data } = await callPlaceOrder(request);
  assert.ok(data);
  assert.deepEqual([data.result.id, data.result.item.toUpperCase(), data.result.discount], ["9007199254740993", "TEA", null]);
  assert.deepEqual((await callPlaceOrder(request)).data, data);
});

test("typed rows", async () => {
  const { data } = await listOrders({ query: { index: "by_item", prefix: ["tea"] } });
  assert.deepEqual(data?.rows.map((row) => row.item.toUpperCase()), ["TEA"]);
});

test("an abort", async () => {
  const { error } = await callPlaceOrder({ body: { id: 2, item: "", discount: null } });
  assert.equal(error?.code, "no_item");
});

test("the compiler and the server reject the same params", async () => {
  // @ts-expect-error: item is a string
  const { error } = await callPlaceOrder({ body: { id: 2, item: 5 } });
  assert.equal(error?.status, 422);
});
