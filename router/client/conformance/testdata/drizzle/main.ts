// This program uses the tables of schema.yaml with each version of Drizzle. tsc fails if a line that expects an error has none.
import { deepStrictEqual as equal, ok, rejects } from "node:assert";
import { eq, ne, sql, TransactionRollbackError } from "drizzle-orm";
import { Client } from "lockstep-client";
import "./awkward.js";
import { shelves, things } from "./tables.js";
import { open, shelfWith } from "./version.js";
import "./words.js";

const client = new Client({ servers: String(process.env.LOCKSTEP_SERVER).split(",") });
const db = open(client.group(String(process.argv[2])));

export function wrong(): void {
  // @ts-expect-error: there is no such state
  db.insert(shelves).values({ state: "opne" });
  // @ts-expect-error: the label is computed
  db.insert(shelves).values({ label: "mine" });
  // @ts-expect-error: the shelf is missing
  db.insert(things).values({ id: 1 });
  // @ts-expect-error: there is no such relation
  db.query.shelves.findMany({ with: { thing: true } });
}

// The group gives the defaults, also if only some rows leave a column out.
const [first, second] = await db.insert(shelves).values([{}, { state: "closed", above: 1 }]).returning();
ok(first && second && first.token !== second.token);
equal([first.id, first.state, first.label, second.state], [1, "open", "shelf 1", "closed"]);
const family = await db.query.shelves.findFirst({ where: shelfWith(2), with: { above_row: { with: { shelves_by_above: true } } } });
equal(family, { ...second, above_row: { ...first, shelves_by_above: [second] } });

type Thing = typeof things.$inferSelect;
const extremes: { [Column in keyof Thing]?: NonNullable<Thing[Column]>[] } = {
  flag: [true, false],
  whole: [0, -(2n ** 63n), 2n ** 63n - 1n, 2 ** 53 - 1, 2n ** 53n + 1n],
  count: [0, 2n ** 63n - 1n, 2n ** 63n, 2n ** 64n - 1n],
  ratio: [0, 0.1 + 0.2, Number.MIN_VALUE, -Number.MAX_VALUE, 1e17],
  price: ["0.000000000000000001", "-99999999999999999999.999999999999999999"],
  name: ["", "007", "a\u0000b", "it's 😀", "[1]"],
  raw: [Uint8Array.of(), Uint8Array.of(0, 255)],
  at: [new Date("0001-01-01T00:00:00Z"), new Date("9999-12-31T23:59:59.999Z"), new Date(-1)],
  day: ["0001-01-01", "9999-12-31"],
  took: ["0s", "-0.000000001s", "1.5s", "9223372036.854775807s"],
  doc: [false, 0.1, "1", { size: "M", colour: [2n ** 53n + 1n, null] }],
};
const id = 2n ** 60n + 1n;
for (const [name, values] of Object.entries(extremes) as [keyof Thing, never[]][]) {
  const column = things[name] as typeof things.id;
  const prepared = db.insert(things).values({ id: 0, shelf_id: 1, [name]: sql.placeholder("value") }).returning().prepare();
  equal((await prepared.all({ value: null }))[0]?.[name], null, name);
  for (const value of values) {
    const about = `${name}: ${String(value)}`;
    await db.delete(things);
    const [written] = await db.insert(things).values({ id, shelf_id: 1, [name]: value }).returning();
    equal(written?.[name], value, about);
    equal(await db.select().from(things).where(eq(column, value)), [written], about);
    equal(await db.select().from(things).where(ne(column, value)), [], about);
    equal(await db.select({ value: sql`coalesce(${column}, null)`.mapWith(column) }).from(things), [{ value }], about);
    const nested = db.query.shelves.findFirst({ where: shelfWith(1), with: { things: { with: { shelf: true } } } });
    equal((await nested)?.things, [{ ...written, shelf: first }], about);
    equal(await db.batch([nested]), [await nested], about);
  }
}

const seen = await db.transaction(
  async (tx) => {
    const [shelf] = await tx.insert(shelves).values({}).returning();
    ok(shelf);
    await tx.insert(things).values({ id: 1, shelf_id: shelf.id });
    const undone = tx.transaction(async (inner) => {
      await inner.insert(things).values({ id: 2, shelf_id: shelf.id });
      inner.rollback();
    });
    await rejects(undone, TransactionRollbackError);
    return tx.query.shelves.findFirst({ where: shelfWith(shelf.id), with: { things: { with: { shelf: true } } } });
  },
  { id: "once" },
);
equal(seen?.things.map((thing) => thing.id), [1]);
equal(await db.query.shelves.findFirst({ where: shelfWith(3), with: { things: { with: { shelf: true } } } }), seen);
equal((await db.delete(things)).changes, 2);

client.close();
console.log("ok");
