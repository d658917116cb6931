policy:
  doc: "A policy, which says which nodes should hold a task."
  required: [policy, task]
  fields:
    policy: {type: string, doc: "The name of the policy."}
    task: {type: string, examples: [primary, reader, backup, verify, copy], doc: "A built-in task, push:TOPIC:CONSUMER, or an application task. * stands for any text, and ? for any character."}
    groups: {type: [string, boolean], doc: "A condition on group. The default is all groups."}
    require: {type: array, items: {type: [string, boolean]}, doc: "Conditions that must all be true for a candidate."}
    prefer:
      doc: "A candidate's score is the weighted sum of these."
      type: array
      items:
        required: [expr]
        fields:
          expr: {type: [string, boolean], doc: "An expression: true counts 1, false 0, and a number is clamped to that range."}
          weight: {type: number, doc: "It may be negative. The default is 1."}
    spread: {type: string, examples: [zone, host], doc: "For the task copy: the label of nodes that a group's copies spread over. The default is zone."}
    hold: {type: string, doc: "An eligible holder keeps the task at least this long, such as 30s."}
    margin: {type: number, minimum: 0, doc: "A holder is replaced only by a score that is higher by this much."}
    priority: {type: integer, doc: "Of the policies that match a task, the highest decides alone. The default is 0."}
    count: {type: integer, minimum: 1, doc: "The number of holders, for reader, backup and application tasks."}
    schedule: {type: string, doc: "When backup or verify runs: cron's five fields, in UTC."}
    enabled: {type: boolean, doc: "false turns the policy off."}
    future_labels: {type: array, items: {type: string}, doc: "Labels that the policy reads although no node has them yet."}

policy_tests:
  doc: "Tests for lockstep policy test."
  required: [tests]
  fields:
    policies: {type: [array, "null"], items: {anyOf: [{type: string}, {is: policy}]}, doc: "Paths relative to this file, or the policies themselves."}
    status: {is: status, doc: "The state before each test."}
    tests:
      doc: "The tests."
      type: [array, "null"]
      items:
        required: [name]
        fields:
          name: {is: text, doc: "What the test shows."}
          status: {is: status, doc: "Overrides the file's status, field by field."}
          change: &change {type: [object, "null"], additionalProperties: {is: node}, doc: "Changes of nodes before the decision, by name."}
          after: &after {is: text, doc: "The time that passes first, such as 10s."}
          expect: &expect {is: decision, doc: "The decision. Omitted fields aren't compared. --update fills in an empty one."}
          steps: {type: array, items: {fields: {change: *change, after: *after, expect: *expect}}, doc: "Several decisions. Each applies to the next."}

decision:
  type: [object, "null"]
  fields:
    choice: {type: string, doc: "The chosen node, or \"\" for none."}
    choices: {is: names, doc: "The chosen nodes, if there are several."}
    best: {type: string, doc: "The best candidate, regardless of hold and margin."}
    holder: {type: string, doc: "The node that held the task before."}
    reason: {type: string, doc: "The explanation, for people."}
    cause: {type: string, doc: "Why the holder changes."}
    policy: {type: string, doc: "The policy that decided."}
    hold: {type: string, doc: "That policy's hold."}
    margin: {type: number, doc: "That policy's margin."}
    group: {type: string, doc: "The name of the group."}
    task: {type: string, doc: "The name of the task."}
    kind: {type: string, doc: "The kind of the task."}
    not_used: {type: object, additionalProperties: {type: string}, doc: "Why other policies did not decide, by name."}
    candidates:
      doc: "The results by node."
      type: object
      additionalProperties:
        fields:
          eligible: {type: boolean, doc: "The node may hold the task."}
          reason: {type: string, doc: "Why it may not."}
          score: {type: number, doc: "Its score."}
          require: &results {type: object, doc: "The value or error of each expression, by its text."}
          prefer: *results

status:
  type: [object, "null"]
  fields:
    now: {type: string, doc: "The time, such as 2026-01-01T08:00:00Z."}
    task:
      doc: "The task to decide on."
      type: [string, object]
      fields:
        name: &name {type: string, doc: "Its name."}
        labels: &labels {type: object, additionalProperties: {type: string}, doc: "Its labels."}
    group:
      doc: "The task's group. Omitted counts come from the nodes."
      type: [string, object]
      fields:
        name: *name
        labels: *labels
        size: {type: integer, doc: "The number of its copies."}
        available: {type: integer, doc: "The number of its copies on available nodes."}
        zones: {type: object, additionalProperties: {type: integer}, doc: "The number of its copies by zone."}
    holder: {type: [string, "null"], doc: "The node that holds the task."}
    held: &held {type: string, doc: "How long the task has been held, such as 1h."}
    holders:
      doc: "Instead of holder: several."
      type: array
      items: {type: [string, object, "null"], required: [node], fields: {node: *name, held: *held}}
    nodes: {type: object, additionalProperties: {is: node}, doc: "The candidates by name."}

node:
  type: [object, "null"]
  fields:
    status: {enum: [available, suspect, unavailable, draining, drained], doc: "The default is available."}
    labels: *labels
    version: {type: string, doc: "The version of its program."}
    os: {type: string, doc: "Its operating system."}
    arch: {type: string, doc: "Its processor's architecture."}
    cpu: {type: number, doc: "The busy share of its processors, from 0 to 1."}
    memory_free: {type: number, doc: "The free share of its memory, from 0 to 1."}
    disk_free: {type: number, doc: "The free share of its disk, from 0 to 1."}
    heartbeat_age: {type: string, doc: "The time since its last heartbeat."}
    uptime: {type: string, doc: "The time since it started."}
    tasks: {type: integer, doc: "The number of tasks that it holds."}
    primaries: {type: integer, doc: "The number of groups that it leads."}
    partitions: {type: integer, doc: "The number of its copies."}
    dedicated: {type: string, doc: "The group that it is reserved for."}
    failures: {type: integer, doc: "How often the task has failed there recently."}
    unable: {type: boolean, doc: "The node can't run the task."}
    partition:
      doc: "Its copy of the group, or none."
      type: [string, object, "null"]
      fields:
        role: {enum: [primary, subscriber, joining, witness, standby], doc: "The role of the copy."}
        kind: {enum: [data, standby, witness], doc: "A standby has no vote, and a witness has no data. The default follows from the role."}
        status: {type: string, doc: "The default is available."}
        revision: {type: integer, doc: "The revision that it has applied."}
        lag: {type: integer, doc: "How many revisions it is behind."}
        lag_time: {type: string, doc: "How long it is behind, such as 5s."}
        apply_rate: {type: number, doc: "Revisions that it applies per second."}
        size_bytes: {type: integer, doc: "Its size on disk."}
        diverged: {type: boolean, doc: "Its state differs from that of the others."}
