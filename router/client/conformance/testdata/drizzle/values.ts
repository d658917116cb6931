// The driver of TestAValueHasOneMeaningInDrizzle. It prints a line for each difference, or "ok".
import { readFileSync } from "node:fs";
import { inspect, isDeepStrictEqual } from "node:util";
import { eq, isNull, sql } from "drizzle-orm";
import { Client, parse } from "lockstep-client";
import { shelves, things } from "./tables.js";
import { open, shelfWith } from "./version.js";

const servers = String(process.env.LOCKSTEP_SERVER).split(",");
const group = String(process.argv[2]);
const client = new Client({ servers });
const db = open(client.group(group));

type Reader = Pick<typeof db, "query">;
type Thing = typeof things.$inferSelect;

export function wrong(): void {
  // @ts-expect-error: the timestamps are strings
  db.insert(things).values({ id: 1, shelf_id: 1, of_timestamp: new Date() });
}

const integer = (text: string) => (Number.isSafeInteger(Number(text)) ? Number(text) : BigInt(text));

/** The other types stay text. */
const natives: Record<string, (text: string) => unknown> = {
  null: () => null,
  bool: JSON.parse,
  int: integer,
  uint: integer,
  double: Number,
  bytes: (text) => new Uint8Array(Buffer.from(text, "base64")),
  json: parse,
};

const differences: string[] = [];

function compare(about: string, got: unknown[] = [], want: unknown[]): void {
  if (got.length !== want.length) {
    differences.push(`${about}: ${got.length} rows, want ${want.length}`);
    return;
  }
  for (const [i, row] of got.entries()) {
    if (!isDeepStrictEqual(row, want[i])) differences.push(`${about}: got ${inspect(row)}, want ${inspect(want[i])}`);
  }
}

const orderBy = () => sql`id`;

async function checkRows(about: string, reader: Reader, written: Thing[]): Promise<void> {
  compare(`${about}, plain`, await reader.query.things.findMany({ orderBy }), written);
  const shelf = await reader.query.shelves.findFirst({ where: shelfWith(1), with: { things: { orderBy } } });
  compare(`${about}, nested`, shelf?.things, written);
}

async function checkExtra(about: string, reader: Reader, expression: string): Promise<void> {
  const extras = { value: sql.raw(expression).as("value") };
  const config = { columns: {}, extras, orderBy };
  const top = await reader.query.things.findMany(config);
  const shelf = await reader.query.shelves.findFirst({ where: shelfWith(1), with: { things: config } });
  compare(`${about}, the extra ${expression}`, shelf?.things, top);
  const deep = await reader.query.things.findFirst({ with: { shelf: { with: { things: config } } } });
  compare(`${about}, the deep extra ${expression}`, deep?.shelf?.things, top);
}

async function checkType(type: string, values: unknown[]): Promise<void> {
  const name = `of_${type}` as "of_int"; // the compiler needs one type of column
  const column = things[name];
  await db.delete(things);
  const rows = values.map((value, id) => ({ id, shelf_id: 1, [name]: value as never }));
  const written = await db.insert(things).values(rows).returning();
  compare(`${type}, returning`, written.map((row) => row[name]), values);

  await checkRows(type, db, written);
  const joined = await db.select().from(shelves).leftJoin(things, eq(things.shelf_id, shelves.id)).orderBy(shelves.id, things.id);
  compare(`${type}, left join`, joined.map((row) => row.things), [...written, null]);
  for (const row of written) {
    const value = row[name];
    const condition = value === null ? isNull(column) : eq(column, value);
    compare(`${type}, eq ${inspect(value)}`, await db.select().from(things).where(condition), [row]);
  }

  const passedOn = `coalesce(null, ${name})`;
  const mapped = await db.select({ value: sql.raw(passedOn).mapWith(column) }).from(things).orderBy(things.id);
  compare(`${type}, mapWith`, mapped.map((row) => row.value), values);
  const subquery = `(select max(other.${name}) from things other)`;
  for (const expression of [name, passedOn, `case when id >= 0 then ${name} end`, subquery]) {
    await checkExtra(type, db, expression);
  }
  await db.transaction(async (tx) => {
    await checkRows(`${type} in a transaction`, tx, written);
    await checkExtra(`${type} in a transaction`, tx, passedOn);
  });
}

await db.insert(shelves).values([{ id: 1 }, { id: 2 }]);
const samples: Record<string, { type: string; text: string }[]> = JSON.parse(readFileSync("values.json", "utf8"));
for (const [type, typed] of Object.entries(samples)) {
  const values = typed.map((sample) => (natives[sample.type] ?? String)(sample.text));
  await checkType(type, values);
}
for (const expression of ["json_array('a', id)", "id > 1", "duration('90s')", "datetime(id, 'unixepoch')", "null"]) {
  await checkExtra("computed", db, expression);
}

client.close();
console.log(differences.join("\n") || "ok");
