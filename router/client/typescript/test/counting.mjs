// node test/counting.mjs SERVERS GROUP CALLERS EACH lets functions read and increment one row. It prints their values.
import { Client } from "lockstep-client";

const [servers, name, callers, each] = process.argv.slice(2);
const client = new Client({ servers, timeout: 300_000 });

async function increment(tx) {
  const { rows } = await tx.sql("select count from counts where key = 'one'");
  await tx.sql("update counts set count = ? where key = 'one'", [rows[0].count + 1]);
  return rows[0].count + 1;
}

async function calling() {
  for (let i = 0; i < Number(each); i++) {
    const { value } = await client.group(name).transaction(increment);
    console.log(String(value).padStart(3, "0"));
  }
}

await Promise.all(Array.from({ length: Number(callers) }, calling));
client.close();
