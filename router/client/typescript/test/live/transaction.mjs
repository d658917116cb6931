import assert from "node:assert/strict";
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
      if (++calls === 1) await shop.transaction(increment("taken"));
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

  async "a function that never gets through is contended"(_, { shop }) {
    await shop.execute([create("never")]);
    const overtaken = async (tx) => {
      await increment("never")(tx);
      await shop.transaction(increment("never"));
    };
    await assert.rejects(shop.transaction(overtaken, { timeout: 3000 }), {
      code: "contended",
      outcome: "not_applied",
      message: /write a procedure/,
    });
  },
};
