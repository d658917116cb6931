import type { Channel, Channels } from "./channel.js";
import { Consumer, type ConsumerInfo, identifiedCall } from "./consumer.js";
import { hasRevision, shaped } from "./documents.js";
import { documentOf, type FollowOptions, follow } from "./follow.js";
import { stringify } from "./json.js";
import type { Message } from "./messages.js";
import { type CallOptions, callNames, check, pathOf, type WriteOptions, writeNames } from "./options.js";
import { encode, type Shape } from "./shape.js";
import { duration } from "./time.js";
import { ndjson } from "./wire.js";

export interface NewMessage<T = unknown> {
  value: T;
  /** A shared consumer hands out one message per key at a time, in order. */
  key?: string;
  /** Makes it safe to append the message again. */
  id?: string;
  /** Hides the message from consumers for a while. */
  delay?: number;
}

export interface Appended {
  revision: number;
  appended: number;
  /** The messages that were left out because their id was known. */
  duplicates: number;
  first_offset?: number;
  /** Only for a single message. */
  id?: string;
}

export interface TopicInfo {
  name: string;
  messages: number;
  bytes: number;
  max_size: number;
  first_offset: number;
  next_offset: number;
  oldest?: string;
  consumers: ConsumerInfo[];
}

export interface TopicReadOptions extends FollowOptions {
  /** Reading begins after this revision; with the oldest message by default. */
  from?: number | "start" | "end";
  /** The first message to read, instead of from. To continue later, use the last offset plus one. */
  offset?: number;
  /** Waits for new messages instead of ending after the existing ones. */
  follow?: boolean;
}

/** An ordered list of messages that a group's schema declares. Group.topic returns one. */
export class Topic<T = unknown, In = T> {
  constructor(
    private readonly channels: Channels,
    readonly group: string,
    readonly name: string,
    private readonly shape: Shape | undefined,
  ) {}

  /** Appends all messages or none. After the outcome "unknown", repeat the call with the error's id. */
  async append(messages: NewMessage<In> | readonly NewMessage<In>[], options: WriteOptions = {}): Promise<Appended> {
    check(options, writeNames);
    const list = (Array.isArray(messages) ? messages : [messages]) as NewMessage<In>[];
    if (list.length === 0) return { revision: 0, appended: 0, duplicates: 0 };
    const sent = (one: NewMessage<In>) => ({
      ...one,
      value: encode(this.shape, one.value),
      delay: duration(one.delay),
    });
    const body = list.map((message) => `${stringify(sent(message))}\n`).join("");
    const call = identifiedCall("POST", this.#path(), options.id);
    if (list.length > 1) call.headers["content-type"] = ndjson;
    return this.channels.begin(options).json({ ...call, body, group: this.group, valid: hasRevision }, options);
  }

  /** Iterates over messages without consuming them. If a server fails, another one continues. */
  read(options: TopicReadOptions = {}): AsyncGenerator<Message<T>> {
    return this.#read(this.channels.begin(options), options);
  }

  async *#read(channel: Channel, options: TopicReadOptions): AsyncGenerator<Message<T>> {
    check(options, callNames, "from", "offset", "follow", "stall");
    const { from = "start", follow: endless = false } = options;
    const { shape } = this;
    // "end" becomes an offset, or a failure before the first message would move it.
    let offset = options.offset ?? (from === "end" ? await this.#end(channel, options) : undefined);
    yield* follow<Message<T>>(
      channel,
      {
        endless,
        call: () => ({
          method: "GET",
          path: this.#path(),
          query: { follow: endless, ...(offset === undefined ? { from } : { offset }) },
        }),
        async *read(lines, reply, moved) {
          for await (const line of lines) {
            const message = documentOf(line, reply.server) as unknown as Message;
            moved();
            if (!message.id) continue; // a heartbeat
            offset = message.offset + 1;
            yield { ...message, value: shaped<T>(shape, message.value) };
          }
          if (endless) throw new Error("the server ended the stream");
        },
      },
      options,
    );
  }

  /** Refers to a consumer. It sends no request; put creates the consumer. */
  consumer(name: string): Consumer<T> {
    return new Consumer(this.channels, this.group, this.#path("consumers", name), this.shape);
  }

  async consumers(options: CallOptions = {}): Promise<ConsumerInfo[]> {
    check(options, callNames);
    const call = { method: "GET", path: this.#path("consumers") };
    return (await this.channels.begin(options).json<{ consumers: ConsumerInfo[] }>(call, options)).consumers;
  }

  /** If the topic isn't listed, reading it gives the reason. */
  async #end(channel: Channel, options: CallOptions): Promise<number | undefined> {
    const call = { method: "GET", path: pathOf("groups", this.group, "topics") };
    const { topics } = await channel.json<{ topics: TopicInfo[] }>(call, options);
    return topics.find((topic) => topic.name === this.name)?.next_offset;
  }

  #path(...rest: string[]): string {
    return pathOf("groups", this.group, "topics", this.name, ...rest);
  }
}
