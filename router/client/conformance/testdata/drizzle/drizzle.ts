// What differs in Drizzle 0.45.
import { eq } from "drizzle-orm";
import type { Group, Int } from "lockstep-client";
import { drizzle } from "lockstep-client/drizzle";
import * as schema from "./tables.js";

export const open = (group: Group) => drizzle(group, { schema });
export const shelfWith = (id: Int) => eq(schema.shelves.id, id);
