import type { Avoidance } from "./avoidance.js";
import { excerpt, hasCode, parseObject, problemOf, refusedAt } from "./errors.js";
import { isObject } from "./json.js";
import type { Reply, Whole } from "./reply.js";
import { now, Scope } from "./time.js";
import { mayHaveApplied, type Tries } from "./tries.js";
import { ndjson, type Sending, type Wire } from "./wire.js";

/** The end of an answer follows its last line at once. Waiting for it only saves the connection. */
const endPatience = 250;

/** The first attempt of a call that may share a request. */
export interface Member {
  sending: Sending;
  tries: Tries;
  /** Without an answer, the call sends a single request. */
  resolve(answer: Whole | undefined): void;
  reject(error: unknown): void;
}

/** What a batch needs from its queue. */
export interface Sender {
  readonly wire: Wire;
  readonly avoided: Avoidance;
  readonly closed: AbortSignal;
  /** Lets a call send a single request. */
  alone(member: Member): void;
  /** Is told once that no call waits for the request any more. */
  ended(): void;
}

/** One request with a line for each of several calls. Each call leaves it as soon as it has its answer. */
export class Batch {
  /** The calls that still wait, by the index of their line. */
  readonly #members: (Member | undefined)[];
  readonly #answered: boolean[];
  readonly #scope: Scope;
  #waiting: number;
  #unanswered: number;

  constructor(
    private readonly sender: Sender,
    members: Member[],
  ) {
    this.#members = members;
    this.#answered = members.map(() => false);
    this.#waiting = this.#unanswered = members.length;
    this.#scope = new Scope(sender.closed);
    const sent = now();
    members.forEach(({ sending: { server, scope, due } }, index) => {
      scope.watch(() => {
        const member = this.#take(index);
        if (!member) return;
        // A node answers when a call is due. A cancel or the shorter limit of a shortcut says nothing about the server.
        if (this.#waiting === 0 && scope.expired && now() >= due) sender.avoided.timedOut(server, sent);
        member.reject(scope.signal.reason);
        this.#endIfUnwanted();
      });
    });
  }

  /** It never throws: the calls get the errors. */
  async send({ server, request, authorization }: Pick<Sending, "server" | "request" | "authorization">): Promise<void> {
    const { wire, avoided } = this.sender;
    const scope = this.#scope;
    try {
      const reply = await wire.open({ server, request, authorization, due: Infinity, scope });
      const accepted = reply.status === 200 && reply.header("content-type")?.startsWith(ndjson);
      // With a length, a proxy has buffered the answer, so a slow call would delay the others.
      const usable = accepted && reply.header("content-length") === undefined;
      if (!usable) avoided.tried(server, false);
      if (!accepted) return await this.#refused(reply);
      await reply.eachLines((lines) => {
        for (const line of lines) this.#answer(reply, line);
        this.#endIfUnwanted();
      });
      if (this.#unanswered > 0) throw new Error(`${server} ended a batch with ${this.#unanswered} calls unanswered`);
      if (usable) avoided.tried(server, true);
    } catch (error) {
      // Without waiting calls, the client itself has ended the request.
      if (this.#waiting > 0) avoided.tried(server, false);
      for (const index of this.#members.keys()) this.#take(index)?.reject(error);
    } finally {
      scope.close();
    }
  }

  #answer(reply: Reply, text: string): void {
    const { index, status, retry_after, revision, body } = parseObject(text) ?? {};
    if (typeof index !== "number" || this.#answered[index] !== false || typeof status !== "number" || !isObject(body)) {
      throw new Error(`${reply.server} answered a batch with a line that fits no call: ${excerpt(text)}`);
    }
    this.#answered[index] = true;
    this.#unanswered--;
    this.sender.avoided.heard(reply.server);
    const member = this.#take(index);
    if (!member) return;
    if (
      status === 400 &&
      !member.sending.request.write &&
      takesNoReads(problemOf(text, reply.server, status, undefined, body))
    ) {
      this.sender.avoided.tried(reply.server, false);
      member.tries.reached = true;
      this.sender.alone(member);
      return;
    }
    const header: Whole["header"] = (name) => {
      if (name === "retry-after") return retry_after?.toString();
      return name === "lockstep-revision" ? revision?.toString() : reply.header(name);
    };
    member.resolve({ server: reply.server, status, header, text, body });
  }

  /** A released node or a proxy doesn't take batches. Each call gets its own answer instead. */
  async #refused(reply: Reply): Promise<void> {
    const { server, status } = reply;
    const doubt =
      status < 400 || mayHaveApplied(this.sender.wire.doubted(problemOf(await reply.text(), server, status)));
    reply.close();
    for (const index of this.#members.keys()) {
      const member = this.#take(index);
      if (!member) continue;
      member.tries.reached = true;
      member.tries.doubt ||= doubt && member.sending.request.write;
      this.sender.alone(member);
    }
  }

  #take(index: number): Member | undefined {
    const member = this.#members[index];
    this.#members[index] = undefined;
    if (member && --this.#waiting === 0) this.sender.ended();
    return member;
  }

  #endIfUnwanted(): void {
    if (this.#waiting > 0) return;
    if (this.#unanswered > 0) this.#scope.abort();
    else this.#scope.limit(endPatience);
  }
}

/** Recognizes a node whose batches take only transactions. */
function takesNoReads(refusal: unknown): boolean {
  return hasCode(refusal, "malformed") && ["/row", "/query"].some((pointer) => refusedAt(refusal, pointer));
}
