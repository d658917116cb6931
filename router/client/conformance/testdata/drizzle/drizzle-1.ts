// What differs in Drizzle 1.
import type { Group, Int } from "lockstep-client";
import { drizzle } from "lockstep-client/drizzle";
import { relations } from "./tables.js";

export const open = (group: Group) => drizzle(group, { relations });
export const shelfWith = (id: Int) => ({ id: { eq: id } });
