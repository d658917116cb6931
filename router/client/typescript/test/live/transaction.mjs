import assert from "node:assert/strict";
import { outsideTransaction } from "lockstep-client";
import { relay } from "./cluster.mjs";

const create = (id) => ({ sql: "insert into counters (id, n) values (?, 0)", params: [id] });
const increment = (id) => async (tx) => {
  const { rows } = await tx.sql("select n from counters where id = ?", [id]);
  await tx.sql("update counters set n = ? where id = ?", [rows[0].n + 1, id]);
  return rows[0].n + 1;
};
const counted = async (group, id) => (await group.row("counters", id))?.n;

export default {
  async "functions that increment one row all succeed"(_, { shop }) {
    await shop.execute([create("hot")]);
    const all = await Promise.all(Array.from({ length: 16 }, () => shop.transaction(increment("hot"))));
    assert.equal(new Set(all.map(({ value }) => value)).size, 16);
    assert.equal(await counted(shop, "hot"), 16);
  },

  async "a function happens once, also if an answer is lost"(t, { connect, port }) {
    const { servers, loseAnswer } = await relay(t, port);
    const shop = connect({ servers }).group("shop");
    await shop.execute([create("once")]);
    const losing = (tx) => increment("once")(tx).finally(() => loseAnswer());
    const { value, outcome, attempts } = await shop.transaction(losing, { id: "once" });
    assert.deepEqual([value, outcome.id, attempts], [1, "once", 1]);
    await assert.rejects(shop.transaction(increment("once"), { id: "once" }), {
      code: "already_committed",
      outcome: "applied",
    });
    assert.equal(await counted(shop, "once"), 1);
  },

  async "a function may catch a statement's error, but not a difference"(_, { shop }) {
    await shop.execute([create("taken")]);
    let calls = 0;
    await shop.transaction(async (tx) => {
      await tx.sql("select n from counters where id = 'taken'");
      await assert.rejects(tx.execute([create("undone"), create("taken")]), {
        code: "already_exists",
        recorded: false,
      });
      await assert.rejects(tx.sql("select from"), { code: "invalid" });
      await assert.rejects(tx.sql("update counters set n = 9 where id = 'taken' returning n, n"), /two columns/);
      await assert.rejects(tx.nested((part) => part.execute([create("nested")]).then(() => assert.fail())));
      if (++calls === 1) await outsideTransaction(() => shop.transaction(increment("taken")));
      await tx.execute([create(`call ${calls}`)]).catch(() => {});
    });
    const left = await Promise.all(["taken", "undone", "nested", "call 1", "call 2"].map((id) => counted(shop, id)));
    assert.deepEqual(left, [1, undefined, undefined, undefined, 0]);
  },

  async "a function commits nothing after a limit, or if a failed part has used the outer tx"(_, { shop }) {
    const bypassing = (tx) => tx.nested(() => tx.execute([create("outer")]).then(() => assert.fail())).catch(() => {});
    await assert.rejects(shop.transaction(bypassing), /use the part's own tx/);
    const tooMany = async (tx) => {
      await tx.execute([create("outer")]);
      await tx.execute(Array(1000).fill({ sql: "select 1" })).catch(() => {});
    };
    await assert.rejects(shop.transaction(tooMany), { code: "limit_exceeded" });
    assert.equal(await counted(shop, "outer"), undefined);
  },

  async "a function's statements keep their order, their params and their transaction"(_, { shop }) {
    let leaked;
    await shop.transaction((tx) => {
      leaked = tx;
      const params = ["queued"];
      const inserted = tx.sql("insert into counters (id, n) values (?, 1)", params);
      const updated = tx.sql("update counters set n = n * 5 where id = ?", params);
      params[0] = "another";
      return [inserted, updated];
    });
    assert.equal(await counted(shop, "queued"), 5);
    await assert.rejects(leaked.sql("select 1"), /has ended/);
    assert.equal((await shop.transaction((tx) => tx.sql("select 1"))).outcome, undefined);
  },

  async "a function that forgets to await a statement commits nothing"(_, { shop }) {
    const twice = async (tx) => {
      await tx.execute([create("forgotten 2")]);
      await tx.execute([create("forgotten 3")]);
    };
    const afterOtherPromises = async (tx) => {
      for (let i = 0; i < 100; i++) await null;
      await twice(tx);
    };
    const mistakes = {
      running: (tx) => void twice(tx).catch(() => {}),
      queued: (tx) => void [tx.sql("select 1"), tx.sql("select 2")],
      failing: (tx) => void tx.execute([create("forgotten 1")]).catch(() => {}),
      "about to begin": (tx) => void afterOtherPromises(tx).catch(() => {}),
      "in a part": (tx) => tx.nested((part) => void twice(part).catch(() => {})).then(() => tx.sql("select 1")),
    };
    for (const [name, mistake] of Object.entries(mistakes)) {
      const work = (tx) => tx.execute([create("forgotten 1")]).then(() => mistake(tx));
      await assert.rejects(shop.transaction(work), { name: "TypeError", message: /await every statement/ }, name);
      assert.deepEqual((await shop.sql("select id from counters where id like 'forgotten%'")).rows, [], name);
    }
    await shop.transaction((tx) => tx.nested((part) => [twice(part)]));
    assert.equal(await counted(shop, "forgotten 3"), 0);
  },

  async "a forgotten statement is noticed without setImmediate too, as in browsers"(t, { shop }) {
    const { setImmediate } = globalThis;
    t.after(() => Object.assign(globalThis, { setImmediate }));
    async function late(tx) {
      for (let i = 0; i < 100; i++) await null;
      await tx.sql("select 1");
    }
    const work = (tx) => {
      globalThis.setImmediate = undefined;
      late(tx).catch(() => Object.assign(globalThis, { setImmediate }));
    };
    await assert.rejects(shop.transaction(work), /await every statement/);
  },

  async "a nested part is undone whole, and takes no other write with it"(_, { shop }) {
    const failing = async (part) => {
      await part.execute([create("part 1")]);
      throw new RangeError("the part fails");
    };
    const twice = async (part) => {
      await part.execute([create("part 2")]);
      await part.execute([create("part 3")]);
    };
    const overlapping = (tx) => Promise.allSettled([tx.nested(failing), tx.nested(twice)]);
    await assert.rejects(shop.transaction(overlapping), /a write from outside/);
    const hasty = (tx) => void tx.nested(twice).catch(() => {});
    await assert.rejects(shop.transaction(hasty), /still running/);
    await shop.transaction(async (tx) => {
      let late;
      const both = (part) => {
        late = twice(part).catch(() => {});
        throw new RangeError("the part fails");
      };
      await assert.rejects(tx.nested(both), RangeError);
      await late;
      await tx.execute([create("part 4")]);
    });
    const left = await Promise.all([1, 2, 3, 4].map((n) => counted(shop, `part ${n}`)));
    assert.deepEqual(left, [undefined, undefined, undefined, 0]);
  },

  async "a write beside tx is refused, and ends the function even if that catches the error"(_, { connect, shop }) {
    const writes = {
      execute: () => shop.execute([create("beside")]),
      call: () => shop.call("record", { key: "beside" }),
      transaction: () => shop.transaction((inner) => inner.execute([create("beside")])),
      certify: () => shop.certify((attempt) => attempt.insert("counters", { id: "beside", n: 0 })),
      stream: () => shop.stream([{ procedure: "record", params: { key: "beside" } }]).next(),
      file: () => shop.files.put("beside", "text"),
      message: () => shop.topic("orders").append({ value: { id: "beside", total: 1 } }),
      "another client": () =>
        connect()
          .group("shop")
          .execute([create("beside")]),
    };
    const refusal = { code: "outside_transaction", outcome: "not_applied", message: /outsideTransaction/ };
    for (const [name, write] of Object.entries(writes)) {
      const inFunction = async (tx) => {
        await tx.execute([create("within")]);
        await assert.rejects(write(), refusal, name);
      };
      const inCertify = async (attempt) => {
        attempt.insert("counters", { id: "within", n: 0 });
        await assert.rejects(write(), refusal, name);
      };
      await assert.rejects(shop.transaction(inFunction), refusal, name);
      await assert.rejects(shop.certify(inCertify), refusal, name);
    }
    const left = [counted(shop, "beside"), counted(shop, "within"), shop.row("records", "beside")];
    assert.deepEqual(await Promise.all([...left, shop.files.stat("beside")]), [undefined, undefined, null, null]);
  },

  async "reads, others' writes and the late work of the attempt that counts pass a function"(_, { client, shop }) {
    await shop.execute([create("rival")]);
    const [begun, rivalled, ended] = Array.from({ length: 3 }, () => Promise.withResolvers());
    const rival = begun.promise.then(() => shop.transaction(increment("rival"))).then(rivalled.resolve);
    const late = [];
    await shop.transaction(async (tx) => {
      const id = `late ${late.length}`;
      late.push(ended.promise.then(() => shop.execute([create(id)])));
      await increment("rival")(tx);
      await shop.transaction((inner) => inner.sql("select 1"));
      await client.request("POST", "/v1/groups/shop/sql", { body: { sql: "select 1" } });
      begun.resolve();
      await rivalled.promise;
    });
    await rival;
    ended.resolve();
    const ends = await Promise.allSettled(late);
    assert.deepEqual(
      ends.map(({ reason }) => reason?.code),
      ["outside_transaction", undefined],
    );
    assert.equal(await counted(shop, "rival"), 2);
  },

  async "a failure that nobody has awaited ends the function, unless its part is undone"(_, { shop }) {
    const forgetful = async (tx) => {
      tx.sql("select from");
      await tx.execute([create("rest")]);
    };
    await assert.rejects(shop.transaction(forgetful), ({ cause }) => cause.code === "invalid");
    assert.equal(await counted(shop, "rest"), undefined);
    await shop.transaction(async (tx) => {
      await assert.rejects(tx.nested((part) => forgetful(part).then(() => assert.fail())));
      const awaitedLater = tx.sql("select from");
      await tx.execute([create("rest")]);
      await assert.rejects(awaitedLater, { code: "invalid" });
    });
    assert.equal(await counted(shop, "rest"), 0);
  },

  async "a function that never gets through is contended"(_, { shop }) {
    await shop.execute([create("never")]);
    const overtaken = async (tx) => {
      await increment("never")(tx);
      await outsideTransaction(() => shop.transaction(increment("never")));
    };
    await assert.rejects(shop.transaction(overtaken, { timeout: 3000 }), {
      code: "contended",
      outcome: "not_applied",
      message: /write a procedure/,
    });
  },
};
