time_zones: [UTC]
functions: {twice: {params: {n: int}, expr: n}}
topics: {news: {value: {ids: [int]}, max_size: 2GiB, retain: {age: 1d, size: 1GiB}}}
---
tables:
  a: {key: [id], columns: {id: {type: int, sequence: true}}, renamed_from: z}
  b:
    key: [id]
    columns:
      id: {type: int, references: a, on_delete: cascade}
      fee: {type: decimal, scale: 2, one_of: [1, 2], default: 1, renamed_from: price}
      n: {type: int, from: "1", again: 1}
      twice: {type: int, computed: row.id * 2, sql_name: Twice, sql_hidden: true}
      until: {type: timestamp, optional: true}
    indexes: {by_n: {columns: [n], unique: true, renamed_from: by_m}, few: {columns: [twice], where: row.id < 5}}
    checks: [{expr: true, code: bad, message: "'bad'"}]
    references: {other: {columns: [n], table: a, on_delete: restrict}}
    expires: until
---
tables: {t: {key: [id], columns: {id: {type: int}, n: {type: int, default: 0}}, indexes: {by_n: {columns: [n]}}}}
topics: {news: {}}
procedures:
  other: {params: {id: int}, return: 1, private: true, parts: false, renamed_from: former}
  text: {body: return 1}
  flow:
    steps:
      - var: {name: v, value: 1, type: int, optional: true}
      - assign: {name: v, value: 2}
      - each: {scan: {table: t, index: by_n, prefix: [1], where: true, order: desc, limit: 5, partial: true}, as: r, do: [{break: {}}]}
      - each: {scan: {table: t, from: [1], to: [2]}, as: r, do: [{continue: {}}]}
      - if: {expr: true, then: [{return: {value: 1}}]}
  steps:
    steps:
      - get: {table: t, key: [1], as: a, optional: true}
      - scan: {table: t, index: by_n, prefix: [1], where: true, order: desc, limit: 5, partial: true, as: b}
      - scan: {table: t, from: [1], to: [2], count: true, as: c}
      - insert: {table: t, row: {id: 1}, as: d}
      - update: {table: t, key: [1], set: {n: 1}, as: e}
      - upsert: {table: t, key: [1], set: {n: 1}, as: f}
      - upsert: {table: t, row: {id: 1}}
      - delete: {table: t, key: [1], as: g, optional: true}
      - require: {expr: true, code: bad}
      - let: {h: 1}
      - if: {expr: true, then: [], else: []}
      - each: {in: b, as: i, index: j, do: [], collect: 1, into: k}
      - call: {procedure: other, params: {id: 1}, as: l}
      - emit: {topic: news, value: 1, key: tx.id, delay: 1s}
      - ack: {receipt: tx.id, topic: news, consumer: c}
      - later: {id: tx.id, in: 1s, call: other, params: {id: 1}, retry: {attempts: 2, after: 1s}}
      - later: {id: tx.id, at: tx.now, call: steps, run_as: caller, shared: true}
      - forget: {id: tx.id, shared: true, as: m}
      - expect: {table: t, key: [1], revision: 1}
      - expect_task: {task: sweep, epoch: 1}
      - expect_task: {task_expr: tx.id, epoch: 1}
schedules:
  a: {cron: "0 3 * * *", time_zone: UTC, call: other, over: t, params: {id: 1}, missed: skip, retry: {attempts: 2}}
  b: {every: 1s, call: steps}
