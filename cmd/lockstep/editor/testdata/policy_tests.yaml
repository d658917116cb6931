policies: [{policy: any, task: reader}]
status:
  now: "2026-01-01T08:00:00Z"
  task: {name: reader, labels: {a: b}}
  group: {name: bank, labels: {a: b}, size: 1, available: 1, zones: {eu: 1}}
  holder: n1
  held: 1h
  nodes:
    n1: {status: available, labels: {zone: eu}, version: v1, os: linux, arch: arm64, cpu: 0.5, memory_free: 1, disk_free: 1,
         heartbeat_age: 1s, uptime: 1h, tasks: 1, primaries: 0, partitions: 1, dedicated: bank, failures: 0, unable: false,
         partition: {role: subscriber, kind: data, status: available, revision: 5, lag: 0, lag_time: 0s, apply_rate: 1, size_bytes: 1, diverged: false}}
tests:
  - {name: one, status: {holders: [{node: n1, held: 1m}]}, change: {n1: {cpu: 0}}, after: 1s, expect: {choice: n1}}
  - {name: two, steps: [{change: {n1: {cpu: 0}}, after: 1s, expect: {choice: n1}}]}
---
policies: [{policy: any, task: reader, count: 2, hold: 1s, margin: 1}]
status: {task: reader, group: bank, holders: [n1, n2], nodes: {n1: {}, n2: {}}}
tests:
  - name: all fields
    expect: {choice: n1, choices: [n1, n2], best: n1, holder: n1, cause: "", policy: any, hold: 1s, margin: 1,
             group: bank, task: reader, kind: reader, not_used: {}, reason: "n1 may hold it, and nothing is preferred",
             candidates: {n1: {eligible: true, reason: "", score: 0, require: {}, prefer: {}}}}
