import assert from "node:assert/strict";
import { acknowledged } from "lockstep-client";
import { collect, eventually } from "../support.mjs";

export default {
  async "workers acknowledge, retry and give up messages"(_, { shop }) {
    const jobs = shop.topic("jobs", { shape: "int" });
    const consumer = jobs.consumer("worker");
    await consumer.put({ mode: "shared", attempts: 2, deadLetters: "dead", from: "start" });
    const values = [1, 2, 3, 2n ** 60n + 1n];
    assert.equal((await jobs.append(values.map((value, i) => ({ value, id: `m${i}` })))).appended, 4);
    assert.equal((await jobs.append({ value: 1, id: "m0" })).duplicates, 1);
    assert.deepEqual(
      (await collect(jobs.read())).map((message) => message.value),
      values,
    );

    const stop = new AbortController();
    const handled = [];
    const errors = [];
    const handle = async ({ value, receipt }) => {
      handled.push(value);
      if (value === 2) throw new Error("no good");
      if (value === 3) return shop.call("finish", { receipt }).then(() => acknowledged);
    };
    const onError = (error) => errors.push(error.message);
    const working = consumer.work(handle, { signal: stop.signal, concurrency: 2, batch: 3, backoff: () => 0, onError });
    const [dead] = await collect(shop.topic("dead").read({ follow: true }), 1);
    await eventually("the acknowledgements", async () => (await consumer.info()).acknowledged === 3);
    stop.abort();
    await working;
    assert.deepEqual(handled.sort(), [...values, 2].sort());
    assert.deepEqual(errors, ["no good", "no good"]);
    assert.equal(dead.dead.reason, "no good");

    const page = await consumer.dead();
    const [kept] = page.messages;
    assert.deepEqual([page.total, page.more], [1, false]);
    assert.ok(kept.revision < kept.dead_revision && kept.dead_revision <= page.revision);
    assert.deepEqual((await consumer.dead({ offset: kept.offset + 1 })).messages, []);
    assert.equal(kept.id, dead.dead.id);
    await assert.rejects(consumer.discard([kept.offset, kept.offset + 100]), /no dead message at offset/);
    assert.equal((await consumer.redrive()).count, 1);
    assert.equal((await consumer.pause()).paused, true);
    assert.equal((await consumer.resume()).paused, false);
    const [{ receipt }] = (await consumer.receive({ wait: 10_000 })).messages;
    await consumer.seek("end");
    await assert.rejects(consumer.ack([receipt]), (error) => error.problem.receipts[0] === receipt);
    assert.equal((await jobs.consumers()).length, 1);
    await consumer.delete();
    await assert.rejects(consumer.work(handle), { code: "unknown_consumer" });
  },

  async "a receive acknowledges"(_, { shop }) {
    const jobs = shop.topic("jobs");
    const consumer = jobs.consumer("both");
    await consumer.put({ from: "end" });
    await jobs.append([1, 2].map((value) => ({ value, key: "k" })));
    const [first] = (await consumer.ackAndReceive([], { max: 2 })).messages;
    const { messages, lost } = await consumer.ackAndReceive([first.receipt, "wrong"]);
    assert.deepEqual([messages[0].value, lost], [2, ["wrong"]]);
    assert.deepEqual((await consumer.ackAndReceive([messages[0].receipt], { wait: 300_000 })).messages, []);
    assert.equal((await consumer.info()).acknowledged, 2);
    await consumer.delete();
  },

  async "a dead message can be discarded"(_, { shop }) {
    const jobs = shop.topic("jobs");
    const consumer = jobs.consumer("discarder");
    await consumer.put({ mode: "shared", attempts: 1, from: "end" });
    await jobs.append({ value: 5 });
    const [{ receipt, offset }] = (await consumer.receive({ wait: 10_000 })).messages;
    await consumer.retry([receipt]);
    assert.equal((await consumer.dead()).total, 1);
    await consumer.discard([offset]);
    assert.equal((await consumer.dead()).total, 0);
    await consumer.delete();
  },

  async "a worker renews its leases, and gives messages back after the grace"(_, { shop, connect }) {
    let renewals = 0;
    const headers = () => {
      renewals++; // while the handler runs, the worker sends nothing else
      return {};
    };
    const slow = shop.topic("slow");
    await slow.consumer("c").put({ mode: "shared", lease: 2000, attempts: 1, deadLetters: "dead", from: "start" });
    await slow.append([{ value: "hangs" }, { value: "waits" }]);
    const stop = new AbortController();
    let lost;
    const handle = async (_, signal) => {
      renewals = 0;
      await eventually("more renewals than fit into a lease", () => renewals >= 4);
      lost = signal.aborted;
      stop.abort();
      await new Promise(() => {});
    };
    await connect({ headers })
      .group("shop")
      .topic("slow")
      .consumer("c")
      .work(handle, { signal: stop.signal, batch: 2, grace: 50, onError: assert.ifError });
    assert.equal(lost, false);
    const { messages } = await slow.consumer("c").receive({ max: 2 });
    // The interrupted message has used up its only attempt, and the one that never began has not.
    assert.deepEqual(
      messages.map(({ value }) => value),
      ["waits"],
    );
    assert.equal((await slow.consumer("c").info()).last_error, "the worker stopped");
  },

  async "a task's earlier holder is fenced"(_, { shop, client }) {
    const task = client.task("sweep");
    await task.put({ group: "shop", payload: { every: 5 } });
    assert.ok((await client.tasks({ group: "shop" })).some((info) => info.task === "sweep"));
    const holders = [];
    const work = async (held) => {
      await shop.transact({ steps: [held.expect] });
      if (holders.push(held) === 2) throw new Error("enough");
    };
    await assert.rejects(task.hold(work, { node: "n1", lease: 6000 }), /enough/);
    assert.ok(holders[1].epoch > holders[0].epoch);
    assert.deepEqual(holders[0].payload, { every: 5 });
    await assert.rejects(shop.transact({ steps: [holders[0].expect] }), { code: "fenced" });
    await task.delete();
  },
};
