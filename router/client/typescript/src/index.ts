export type { Attempt, Certified, CertifyOptions, Param } from "./certify.js";
export type { ChangeEvent, ChangesOptions, RowChange, SchemaNotice } from "./changes.js";
export { Client, type ClientOptions, type RequestOptions, type Session, type SessionOptions } from "./client.js";
export type { Answer } from "./cluster.js";
export type {
  Consumer,
  ConsumerInfo,
  ConsumerSettings,
  DeadPage,
  Position,
} from "./consumer.js";
export type { Outcome, Page, Part, QueryDocument, QueryResult, Row, Shaped, Step, Transaction } from "./documents.js";
export { type ErrorOutcome, LockstepError, type Problem } from "./errors.js";
export type { Download, GetFileOptions } from "./file-download.js";
export type { FileInfo } from "./file-info.js";
export type { FileContent, PutFileOptions } from "./file-upload.js";
export type {
  CancelUploadOptions,
  Files,
  ListFilesOptions,
  ListUploadsOptions,
  RemoveFileOptions,
  Upload,
} from "./files.js";
export { type AcrossOptions, Group, type QueryOptions, type RowOptions, type TransactOptions } from "./group.js";
export type { Held, HoldOptions } from "./hold.js";
export { type Int, type Json, parse, stringify } from "./json.js";
export type { LiveOptions, LiveQuery, WatchOptions } from "./live.js";
export type { Delivery, Message, Received, ReceiveOptions } from "./messages.js";
export { type CallOptions, type Key, type KeyValue, newId, type ReadOptions, type WriteOptions } from "./options.js";
export type { PageOptions, TableOptions } from "./rows.js";
export { groupFor } from "./series.js";
export { decode, type Scalar, type Shape } from "./shape.js";
export { outsideTransaction } from "./side-writes.js";
export type {
  Column,
  ExecuteOptions,
  SqlOptions,
  SqlQuery,
  SqlResult,
  SqlStream,
  StatementResult,
} from "./sql.js";
export type { SqlParams, Statement } from "./statement.js";
export type { Line, StreamOptions } from "./stream.js";
export type { Task } from "./task.js";
export type { TaskHolder, TaskInfo } from "./task-info.js";
export { date, decimal, duration, type Typed, timestamp } from "./text-types.js";
export type { Token } from "./tokens.js";
export type { Appended, NewMessage, Topic, TopicInfo, TopicReadOptions } from "./topic.js";
export type { Finished, Tx } from "./transaction.js";
export type { TlsOptions } from "./transport.js";
export type { Snapshot } from "./watch.js";
export { acknowledged, type Handler, type WorkOptions } from "./work.js";
