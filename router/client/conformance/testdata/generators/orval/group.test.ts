import assert from "node:assert/strict";
import { test } from "node:test";
import { callPlaceOrder, listOrders } from "./generated/group";
import { token } from "./settings";

const options = { headers: { Authorization: `Bearer ${token}` } };

test("a typed call runs once", async () => {
  const call = () => callPlaceOrder({ id: "9007199254740993", item: "tea" }, { headers: { ...options.headers, "Idempotency-Key": "order-1" } });
  const answer = await call();
  assert.ok(answer.status === 200);
  const order = answer.data.result;
  assert.deepEqual([order.id, order.item.toUpperCase(), order.discount], ["9007199254740993", "TEA", null]);
  assert.deepEqual((await call()).data, answer.data);
});

test("typed rows", async () => {
  const page = await listOrders({ index: "by_item", prefix: ["tea"] }, options);
  assert.ok(page.status === 200);
  assert.deepEqual(page.data.rows.map((row) => row.item.toUpperCase()), ["TEA"]);
});

test("an abort", async () => {
  const answer = await callPlaceOrder({ id: 2, item: "", discount: null }, options);
  assert.ok(answer.status === 409);
  assert.equal(answer.data.code, "no_item");
});

test("the compiler and the server reject the same params", async () => {
  // @ts-expect-error: item is a string
  const answer = await callPlaceOrder({ id: 2, item: 5 }, options);
  assert.equal(answer.status, 422);
});
