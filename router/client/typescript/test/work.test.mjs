import assert from "node:assert/strict";
import { test } from "node:test";
import { Client } from "lockstep-client";
import { eventually, mock, problem, sendJson } from "./support.mjs";

/**
 * Works on the messages A, B and C until it has handled the last one that is named. The node takes, refuses or ignores
 * receipts in a receive, and says that the lease of B is lost when it is acknowledged.
 */
async function workOn(t, acks, last, options = {}, handle = () => {}) {
  const waiting = ["A", "B", "C"];
  const seen = [];
  const servers = await mock(t, (request, response) => {
    const { ack, receipts, count } = JSON.parse(request.body);
    const action = count === false ? "release" : request.url.split("/").at(-1);
    seen.push(action + (ack ?? receipts ?? ""));
    const refuse = (code, status, more) =>
      sendJson(response, problem(code, { status, retryable: false, ...more }), status);
    if (action === "ack" && receipts[0] === "B") return refuse("lease_lost", 409, { receipts });
    if (action !== "receive") return sendJson(response, {});
    if (ack && acks === "refuses")
      return refuse("malformed", 400, { errors: [{ pointer: "/ack", detail: "unknown" }] });
    const messages = waiting.splice(0, 1).map((receipt) => ({ receipt, value: 1, attempt: 1 }));
    const settled = ack && acks === "takes" && { acknowledged: 0, lost: ack.filter((receipt) => receipt === "B") };
    sendJson(response, { lease: options.lease ?? "1h", messages, ...settled });
  });
  const client = new Client({ servers });
  t.after(() => client.close());
  const stop = new AbortController();
  const lost = [];
  const onError = (error) => lost.push(...error.problem.receipts);
  const handleUntilLast = async ({ receipt }) => {
    await handle(seen, receipt);
    if (receipt === last) stop.abort();
  };
  const consumer = client.group("g").topic("t").consumer("c");
  await consumer.work(handleUntilLast, { signal: stop.signal, fetchAhead: options.fetchAhead, onError });
  return [seen.join(" "), ...lost];
}

test("a worker acknowledges with its next receive, unless the node is older", async (t) => {
  assert.deepEqual(await workOn(t, "takes", "C"), ["receive receiveA receiveB ackC", "B"]);
  assert.deepEqual(await workOn(t, "refuses", "C"), ["receive receiveA ackA receive ackB receive ackC", "B"]);
  assert.deepEqual(await workOn(t, "ignores", "C"), ["receive receiveA ackA ackB receive ackC", "B"]);
});

test("a worker can fetch ahead", async (t) => {
  const fetched = (seen, receipt) => eventually("the next receive", () => seen.length > "ABC".indexOf(receipt) + 1);
  const got = await workOn(t, "takes", "C", { fetchAhead: true }, fetched);
  assert.deepEqual(got, ["receive receive receiveA receiveB ackC", "B"]);
});

test("messages that were fetched ahead are renewed, and given back at a stop", async (t) => {
  const renewed = (seen) => eventually("a renewal", () => seen.includes("extendB"));
  const [seen] = await workOn(t, "takes", "A", { fetchAhead: true, lease: "1500ms" }, renewed);
  assert.match(seen.replace(/ extend./g, ""), /^receive receive releaseB ackA$/);
});
