tables:
  accounts:
    key: [id]
    columns: {id: {type: string}, balance: {type: int}}
    indexes: {by_balance: {columns: [balance]}}
  values:
    key: [name, n, raw, at]
    columns:
      name: {type: string}
      n: {type: int}
      raw: {type: bytes}
      at: {type: timestamp}
      big: {type: uint}
      ratio: {type: double}
      took: {type: duration}
      extra: {type: json}
  records: {key: [key], columns: {key: {type: string}}}
topics:
  orders: {value: {id: string, total: int}}
  dead: {}
procedures:
  open:
    params: {id: string, balance: int}
    steps:
      - insert: {table: accounts, row: {id: params.id, balance: params.balance}}
  add:
    params: {id: string, amount: int}
    steps:
      - update: {table: accounts, key: [params.id], set: {balance: row.balance + params.amount}, as: a}
      - require: {expr: a.balance >= 0, code: insufficient_funds}
    return: a.balance
  bill:
    params: {receipt: string, id: string}
    steps:
      - ack: {topic: orders, consumer: billing, receipt: params.receipt}
      - insert: {table: records, row: {key: params.id}}
  record:
    params: {key: string}
    steps:
      - insert: {table: records, row: {key: params.key}}
