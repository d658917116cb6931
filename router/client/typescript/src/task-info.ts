import type { Json } from "./json.js";

export interface TaskHolder {
  /** The task's name in expect_task. */
  slot: string;
  holder?: string;
  epoch: number;
  since?: string;
  reason?: string;
}

export interface TaskInfo extends Omit<TaskHolder, "slot"> {
  task: string;
  group: string;
  kind: string;
  status: "assigned" | "unassigned";
  /** The slots of a task with several holders. */
  holders?: TaskHolder[];
  version?: number;
  labels?: Record<string, string>;
  payload?: Json;
  /** No majority of the group could confirm this. */
  stale?: boolean;
  history?: TaskHolder[];
  [member: string]: unknown;
}
