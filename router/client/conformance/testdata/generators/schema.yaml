tables:
  # The programs for /openapi.yaml use accounts.
  accounts:
    columns: {id: {type: string}, owner: {type: string}, balance: {type: int}}
    key: [id]
  # The programs for the group's own description use orders.
  orders:
    columns:
      id: {type: int}
      item: {type: string}
      placed: {type: timestamp}
      discount: {type: int, optional: true}
      note: {type: json, optional: true}
    key: [id]
    indexes: {by_item: {columns: [item]}}
topics:
  orders.new: {value: {id: int, "note?": string}}
  Orders-New: {}
procedures:
  open:
    params: {id: string, owner: string, balance: int}
    steps:
      - insert: {table: accounts, row: {id: params.id, owner: params.owner, balance: params.balance}}
  transfer:
    params: {from: string, to: string, amount: int}
    steps:
      - get: {table: accounts, key: [params.from], as: src}
      - require: {expr: "src.balance >= params.amount", code: insufficient_funds}
      - update: {table: accounts, key: [params.from], set: {balance: "row.balance - params.amount"}}
      - update: {table: accounts, key: [params.to], set: {balance: "row.balance + params.amount"}}
  place_order:
    params: {id: int, item: string, "discount?": int}
    steps:
      - require: {expr: "params.item != ''", code: no_item}
      - insert: {table: orders, row: {id: params.id, item: params.item, placed: tx.now, discount: params.discount}, as: order}
    return: order

  # The rest only has to compile: every type, keywords, and names that generators would confuse.
  open_with_body:
    steps: []
  a_b:
    params: {a_b: int, a__b: uint, type: bool, class: double, default: bytes, at: timestamp, ttl: duration, any: json, items: [{n: int, "tags?": [string]}]}
    steps: []
    return: "{'sum': params.a_b, 'Sum': params.class, '2nd': [{'at': params.at}], 'by': {string(params.a_b): params.a__b}}"
  ab:
    steps: []
    return: "{'*/ `x\"': 1}"
  delete:
    params: {id: int}
    steps: [{get: {table: orders, key: [params.id], as: order, optional: true}}]
    return: order
