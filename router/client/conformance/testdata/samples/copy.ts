// This program copies the samples to another group, as values of their generated types.
import { Client } from "lockstep-client";
import { TypedGroup } from "./schema.js";

const client = new Client({ servers: [String(process.env.LOCKSTEP_SERVER)] });
const target = new TypedGroup(client.group(String(process.argv[2])));
for await (const { _revision, ...row } of new TypedGroup(client.group("source")).tables.samples.rows()) {
  await target.put(row);
}
client.close();
