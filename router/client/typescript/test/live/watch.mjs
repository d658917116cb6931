import assert from "node:assert/strict";
import { eventually } from "../support.mjs";
import { relay } from "./cluster.mjs";

export default {
  async "live queries follow changes through a lost connection and expired sessions"(
    t,
    { client, connect, port, shop },
  ) {
    const { servers, cut } = await relay(t, port);
    let sessions = 0;
    const token = async () => {
      // Two in a row expire while they wait.
      const expires = ++sessions <= 2 ? 3000 : 60_000;
      return (await client.session({ role: "reader", expires })).token;
    };
    const group = connect({ servers, token }).group("shop");
    const query = { body: "get records['watched-1'] as r\nreturn r.key" };
    const sql = "select count(*) as n, 9007199254740993 as big from records where key like ?";
    const seen = [];
    const onError = (error, ended) => seen.push(ended ? error : error.code);
    t.after(group.watch(query, ({ result }) => seen.push(result), { onError }));
    const [counted, invalid] = [group.live({ sql, params: ["watched-%"] }), group.live({ sql: "select nothing" })];
    for (const store of [counted, invalid]) t.after(store.subscribe(() => {}));
    const counts = (n) => eventually(`${n} rows`, () => counted.getSnapshot().result?.rows[0].n === n);

    await counts(0);
    await shop.call("record", { key: "watched-1" });
    await counts(1);
    cut();
    await shop.call("record", { key: "watched-2" });
    await counts(2);
    await eventually("a third session", () => sessions >= 3);
    await shop.call("record", { key: "watched-3" });
    await counts(3);
    assert.deepEqual(seen, ["not_found", "watched-1"]);
    const { result } = counted.getSnapshot();
    assert.deepEqual(result, await shop.sql(sql, ["watched-%"], { atRevision: result.revision }));
    await assert.rejects(shop.sql("select nothing"), { message: invalid.getSnapshot().error.message });
  },
};
