import assert from "node:assert/strict";
import { decimal } from "lockstep-client";
import { relay } from "./cluster.mjs";

const create = (id) => ({ sql: "insert into counters (id, n) values (?, 0)", params: [id] });
const add = (id) => ({
  sql: "update counters set n = n + 1 where id = :id returning n",
  params: { id },
  expectChanges: 1,
});

export default {
  async "execute returns a result for each statement, decoded as by sql"(_, { shop }) {
    const select = {
      sql: "select n + ? as big, bytes(?) as raw, ? + ? as sum from counters where id = 'typed'",
      params: [2n ** 60n, Uint8Array.of(255), decimal("0.10"), decimal("0.20")],
    };
    const { result, revision } = await shop.execute([create("typed"), add("typed"), select]);
    const read = await shop.sql(select.sql, select.params, { consistency: "session", minRevision: revision });
    assert.deepEqual(read.rows, [{ big: 2n ** 60n + 1n, raw: Uint8Array.of(255), sum: "0.30" }]);
    assert.deepEqual(result, [
      { changes: 1, columns: [], rows: [] },
      { changes: 1, columns: [{ name: "n", type: "int" }], rows: [{ n: 1 }] },
      { changes: 0, columns: read.columns, rows: read.rows },
    ]);
  },

  async "execute takes effect once although an answer is lost"(t, { connect, port }) {
    const { servers, loseAnswer } = await relay(t, port);
    let retries = 0;
    const shop = connect({ servers, onRetry: () => retries++ }).group("shop");
    await shop.execute([create("lost")]);
    loseAnswer();
    const first = await shop.execute([add("lost")]);
    assert.equal(retries, 1);
    assert.deepEqual(await shop.execute([add("lost")], { id: first.id }), first);
    assert.equal((await shop.row("counters", "lost")).n, 1);
  },

  async "execute tells aborts from refusals and from mistakes in the call"(_, { shop }) {
    const abort = await shop.execute([create("undone"), add("nobody")], { id: "undone" }).catch((error) => error);
    assert.deepEqual(
      [abort.code, abort.outcome, abort.recorded, abort.id, abort.problem.step],
      ["unexpected_changes", "not_applied", true, "undone", "statements[1]"],
    );
    assert.equal(await shop.row("counters", "undone"), null);
    await assert.rejects(shop.execute([{ sql: "delete from missing" }]), { code: "unknown_table", recorded: false });
    await assert.rejects(shop.execute("delete from counters", []), /must be an array/);
    await assert.rejects(shop.execute(["delete from counters"]), /statements\[0\] is a string/);
    await assert.rejects(shop.execute([{ ...create("x"), expect_changes: 1 }]), /unknown member "expect_changes"/);
  },

  async "execute says that it was applied if its rows can't be objects"(_, { shop }) {
    const statements = [create("twins"), { sql: "select 1 as a, 2 as a" }];
    await assert.rejects(shop.execute(statements, { id: "twins" }), {
      outcome: "applied",
      id: "twins",
      message: /named a/,
    });
    assert.deepEqual((await shop.execute(statements, { id: "twins", arrays: true })).result[1].rows, [[1, 2]]);
  },
};
