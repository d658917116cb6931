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

// A forgotten await commits nothing, and neither does a rollback among nested transactions that overlap.
type Tx = Parameters<Parameters<typeof db.transaction>[0]>[0];
const add = (tx: Tx, id: number) => tx.insert(things).values({ id, shelf_id: 1 });
const forgetful = async (tx: Tx) => {
  await add(tx, 1);
  [2, 4].forEach(async (id) => {
    try {
      await add(tx, id);
      await add(tx, id + 1);
    } catch {}
  });
};
const part = (tx: Tx, id: number) =>
  tx.transaction(async (inner) => {
    await add(inner, id);
    await add(inner, id + 1);
    if (id === 1) inner.rollback();
  });
const mistakes: [(tx: Tx) => Promise<unknown>, RegExp][] = [
  [forgetful, /await every statement/],
  [(tx) => tx.transaction(forgetful).then(() => add(tx, 6)), /await every statement/],
  [(tx) => Promise.all([part(tx, 1), part(tx, 3)]), /one after the other/],
  [(tx) => Promise.allSettled([part(tx, 1), part(tx, 3)]), /one after the other/],
];
for (const [work, advice] of mistakes) {
  await rejects(db.transaction(work), advice);
  equal(await db.$count(things), 0);
}
await db.transaction((tx) => Promise.all([part(tx, 3), part(tx, 5)]));
equal((await db.delete(things)).changes, 4);

// An extra is the same in a nested row and at the top.
await db.insert(things).values({ id, shelf_id: 1, ratio: 0.1 + 0.2, price: "9.5", name: "a\u0000'b", doc: { id }, flag: true });
const scalars = ["id", "-id - 1", "7", "ratio", "1e17", "price", "price * 2", "name", "'12'", "'[1]'", "'null'", "doc", "flag", "whole"];
const blobs = ["x'01'", "x''", "x'00ff'", "quote(x'01')"]; // the first is also JSONB for true, and the last is text
for (const text of [...scalars, ...blobs]) {
  const config = { columns: {}, extras: { value: sql.raw(text).as("value") } };
  const top = await db.query.things.findMany(config);
  equal((await db.query.shelves.findFirst({ where: shelfWith(1), with: { things: config } }))?.things, top, text);
}
const large = { extras: { value: sql`id + ${id}`.as("value") } };
const deep = await db.query.shelves.findFirst({ where: shelfWith(1), with: { things: { with: { shelf: large } } } });
equal(deep?.things[0]?.shelf?.value, id + 1n);
await db.delete(things);

// A bare name sorts nested rows by the column's value.
const ascending = [
  { id: 3, price: "-2", whole: -(10n ** 18n) },
  { id: 1, price: "9.5", whole: 9n * 10n ** 16n },
  { id: 2, price: "10", whole: 10n ** 17n },
];
await db.insert(things).values(ascending.map((thing) => ({ ...thing, shelf_id: 1 })));
for (const name of ["price", "whole"]) {
  for (const [page, wanted] of [[{}, [3, 1, 2]], [{ limit: 2 }, [3, 1]], [{ limit: 5, offset: 1 }, [1, 2]]] as const) {
    const shelf = await db.query.shelves.findFirst({ where: shelfWith(1), with: { things: { ...page, orderBy: () => sql.raw(name) } } });
    equal(shelf?.things.map((thing) => thing.id), wanted, name);
  }
}

// An extra is evaluated once, so chance can't give it one type in a test and another in the result.
const coin = { extras: { side: sql`iif(random() > 0, 'heads', 0)`.as("side") } };
for (let i = 0; i < 10; i++) {
  const shelf = await db.query.shelves.findFirst({ where: shelfWith(1), with: { things: coin } });
  ok(shelf?.things.every(({ side }) => side === "heads" || side === 0));
}

client.close();
console.log("ok");
