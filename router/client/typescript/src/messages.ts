import type { CallOptions } from "./options.js";

export interface Message<T = unknown> {
  id: string;
  offset: number;
  revision: number;
  key?: string;
  value: T;
  time: string;
  /** Says where a dead letter came from, and why. */
  dead?: { topic: string; consumer: string; id: string; attempts: number; reason: string };
}

export interface ReceiveOptions extends CallOptions {
  max?: number;
  /** How long to wait for the first message. */
  wait?: number;
  /** Instead of the consumer's. */
  lease?: number;
}

/** A message that is leased to a worker. */
export interface Delivery<T = unknown> extends Message<T> {
  receipt: string;
  /** From 1. */
  attempt: number;
}

export interface Received<T = unknown> {
  messages: Delivery<T>[];
  lease: number;
}
