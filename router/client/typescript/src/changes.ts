import type { Channel } from "./channel.js";
import { type Row, shaped } from "./documents.js";
import { CallbackError, documentOf, type FollowOptions, follow } from "./follow.js";
import { complete, refuseGenerator } from "./handlers.js";
import { callNames, check } from "./options.js";
import type { Shape } from "./shape.js";

/** A feed with a filter may not begin its answer before the first heartbeat. */
const heartbeat = 10_000;

export interface ChangesOptions extends FollowOptions {
  /** The feed begins after this revision. By default it begins now. To continue later, store the last event's. */
  from?: number;
  /** If false, the feed ends after the existing events. */
  follow?: boolean;
  tables?: readonly string[];
  topics?: readonly string[];
  /** An expression over table, op, key, old and new that selects changes. */
  where?: string;
  /** Decodes old and new, by the name of the table. */
  shapes?: Readonly<Record<string, Shape>>;
  /** Is told what a feed without tables and topics includes, at the beginning and whenever that changes. */
  onShown?: (tables: string[], messages: boolean) => void;
  /**
   * Is told that the caller's rights remove some messages: "$files" for all about files, or "$tasks/" for those about
   * that folder. It is told again if the feed comes to lack others.
   */
  onLacks?: (what: string[]) => void;
}

export interface RowChange {
  table: string;
  op: "insert" | "update" | "delete";
  key: unknown[];
  old?: Row;
  new?: Row;
  renamed_from?: string;
}

/** What a schema change did to a table, to one of its columns, or to a topic. */
export interface SchemaNotice {
  op: "dropped" | "created" | "restored" | "converted";
  table?: string;
  column?: string;
  topic?: string;
}

/** The effects of a committed transaction, or those of a schema change. */
export interface ChangeEvent {
  revision: number;
  id: string;
  time: string;
  changes: RowChange[];
  emitted: { topic: string; value: unknown }[];
  /** Only in the event of a schema change. The rows that it affects have no changes, so a copy of them is out of date. */
  schema?: SchemaNotice[];
}

export async function* changes(channel: Channel, path: string, options: ChangesOptions): AsyncGenerator<ChangeEvent> {
  check(options, callNames, "from", "follow", "tables", "topics", "where", "shapes", "onShown", "onLacks", "stall");
  const tellShown = whenNew("onShown", options.onShown);
  const tellLacks = whenNew("onLacks", options.onLacks);
  const filter = {
    tables: names("tables", options.tables),
    topics: names("topics", options.topics),
    where: options.where,
  };
  let { from } = options;
  const feed = (endless: boolean) =>
    follow<ChangeEvent>(
      channel,
      {
        endless,
        call: () => ({
          method: "GET",
          path,
          query: { ...filter, from, follow: endless },
          wait: endless ? heartbeat : 0,
        }),
        async *read(lines, reply, moved) {
          let searched = false;
          for await (const line of lines) {
            const document = documentOf(line, reply.server);
            if (typeof document.revision !== "number") throw new Error("a line of the feed has no revision");
            if (Array.isArray(document.tables)) await tellShown(document.tables, document.messages === true);
            if (Array.isArray(document.lacks)) await tellLacks(document.lacks);
            if (endless || from !== document.revision) moved();
            from = document.revision;
            if (document.id) yield eventOf(document as unknown as ChangeEvent, options.shapes ?? {});
            searched = !document.id; // this alone is not the end, because a long search sends heartbeats
          }
          if (endless || !searched) throw new Error("the server ended the feed");
        },
      },
      options,
    );
  // A feed that ends at once turns "now" into a revision. Otherwise a failure before the first line would move it.
  if (from === undefined || options.follow === false) yield* feed(false);
  if (options.follow !== false) yield* feed(true);
}

/** Returns a function that calls tell only with news, because every server reports the same again. */
function whenNew<Report extends unknown[]>(option: string, tell: ((...report: Report) => void) | undefined) {
  refuseGenerator(tell, option);
  let last = "";
  return async (...report: Report): Promise<void> => {
    const text = JSON.stringify(report);
    if (text === last) return;
    last = text;
    try {
      await complete(tell?.(...report));
    } catch (cause) {
      throw new CallbackError(`${option} failed`, { cause });
    }
  };
}

/** Nodes take an empty filter for none, and would send everything. */
function names(option: string, given: readonly string[] | undefined): string | undefined {
  if (given !== undefined && (!Array.isArray(given) || given.length === 0)) {
    throw new TypeError(`${option} is ${JSON.stringify(given)}: give an array with at least one name`);
  }
  return given?.join(",");
}

function eventOf(event: ChangeEvent, shapes: Readonly<Record<string, Shape>>): ChangeEvent {
  const { revision, id, time, changes = [], emitted = [], schema } = event;
  for (const change of changes) {
    if (!Object.hasOwn(shapes, change.table)) continue;
    if (change.old) change.old = shaped(shapes[change.table], change.old);
    if (change.new) change.new = shaped(shapes[change.table], change.new);
  }
  return { revision, id, time, changes, emitted, ...(schema && { schema }) };
}
