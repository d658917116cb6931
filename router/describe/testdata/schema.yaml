# Every type, and names that are keywords or that generators would confuse.
tables:
  accounts:
    columns:
      id: {type: string}
      balance: {type: int, default: 0}
      revision: {type: uint, optional: true}
      note: {type: json, optional: true}
      limit: {type: decimal, scale: 2, optional: true}
      since: {type: date, optional: true}
      kind: {type: string, optional: true, one_of: [savings, "null"]}
    key: [id]
    indexes: {by_balance: {columns: [balance]}}
    checks: [{expr: "row.balance >= 0", code: overdrawn}]
topics:
  orders.new: {value: {id: int, "note?": string}}
  Orders-New: {}
procedures:
  open:
    params: {id: string, "balance?": int}
    steps:
      - if: {expr: "params.id != 'root'", then: [{require: {expr: "params.id != ''", code: empty_id}}]}
      - insert: {table: accounts, row: {id: params.id}}
      - get: {table: accounts, key: [params.id], as: account}
    return: account
  open_with_body:
    steps: [{call: {procedure: hidden}}]
  hidden: {private: true, steps: [{require: {expr: "caller.name != ''", code: anonymous}}]}
  a_b:
    params: {a_b: int, a__b: uint, type: bool, class: double, default: bytes, at: timestamp, ttl: duration, any: json, items: [{n: int, "tags?": [string]}]}
    steps: []
    return: "{'sum': params.a_b, 'Sum': params.class, '2nd': [{'at': params.at}], 'by': {string(params.a_b): params.a__b}}"
  ab:
    steps: []
    return: "{'*/ `x\"': 1}"
  delete:
    params: {id: string}
    steps: [{delete: {table: accounts, key: [params.id]}}]
