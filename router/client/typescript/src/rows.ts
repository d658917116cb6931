import type { Channel } from "./channel.js";
import { hasRevision, type Page, type Shaped, shaped } from "./documents.js";
import { hasCode, incomplete, LockstepError, problemOf } from "./errors.js";
import { type FollowOptions, follow } from "./follow.js";
import { parse } from "./json.js";
import { check, type Key, keyTexts, type Query, type ReadOptions, readNames, readQuery } from "./options.js";

interface RangeOptions extends ReadOptions, Shaped {
  /** The order of the rows; by key by default. */
  index?: string;
  /** The values of the leading columns. */
  prefix?: Key;
}

export interface PageOptions extends RangeOptions {
  /** The number of rows in a page, not in all. */
  limit?: number;
  /** The next of an earlier page. */
  after?: string;
}

export interface TableOptions extends RangeOptions, FollowOptions {}

function rangeQuery(options: RangeOptions): Query {
  return { ...readQuery(options), index: options.index, prefix: keyTexts(options.prefix ?? []) };
}

export async function* pages<T>(channel: Channel, path: string, options: PageOptions): AsyncGenerator<Page<T>> {
  check(options, readNames, "shape", "index", "prefix", "limit", "after");
  let { after, atRevision } = options;
  do {
    const query = { ...rangeQuery({ ...options, atRevision }), limit: options.limit, after };
    const page = await channel.json<Page<unknown>>({ method: "GET", path, query, valid: hasRevision }, options);
    after = page.next;
    atRevision = page.revision;
    yield { ...page, rows: page.rows.map((row) => shaped<T>(options.shape, row)) };
  } while (after);
}

/** A stream that continues reads the earlier rows again. Their count and hash show whether they are the same. */
export async function* streamRows<T>(channel: Channel, path: string, options: TableOptions): AsyncGenerator<T> {
  check(options, readNames, "shape", "index", "prefix", "stall");
  const query = rangeQuery(options);
  let returned = { count: 0, hash: 0 };
  const rows = follow<T>(
    channel,
    {
      call: () => ({ method: "GET", path, query }),
      async *read(lines, reply, moved) {
        query.at_revision ??= reply.revision;
        let count = 0;
        let hash = 0;
        for await (const line of lines) {
          if (!line.startsWith('{"_revision":')) throw problemOf(line, reply.server);
          count++;
          hash = hashed(hash, line);
          if (count === returned.count && hash !== returned.hash) throw rowsDiffer();
          if (count <= returned.count) continue;
          const row = shaped<T>(options.shape, parse(line));
          returned = { count, hash };
          moved();
          yield row;
        }
        if (count < returned.count) throw rowsDiffer();
      },
    },
    options,
  );
  try {
    yield* rows;
  } catch (error) {
    throw returned.count === 0 || hasCode(error, "cancelled") ? error : incomplete(returned.count, error);
  }
}

/** FNV-1a. */
function hashed(hash: number, line: string): number {
  let next = hash;
  for (let i = 0; i < line.length; i++) next = Math.imul(next ^ line.charCodeAt(i), 16777619);
  return next;
}

function rowsDiffer(): LockstepError {
  const detail = "the next server has other rows: the group or the caller's rights changed, so start again";
  return new LockstepError({ code: "unexpected_answer", outcome: "not_applied", retryable: false, detail });
}
