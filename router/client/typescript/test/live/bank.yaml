# The part of the bank example that the README uses.
tables:
  accounts:
    key: [id]
    columns: { id: { type: string }, owner: { type: string }, balance: { type: int } }
procedures:
  open:
    params: { id: string, owner: string, balance: int }
    steps:
      - insert: { table: accounts, row: { id: params.id, owner: params.owner, balance: params.balance } }
  transfer:
    params: { from: string, to: string, amount: int }
    steps:
      - require: { expr: params.amount > 0, code: bad_amount }
      - get: { table: accounts, key: [params.from], as: src }
      - get: { table: accounts, key: [params.to], as: dst }
      - require: { expr: src.balance >= params.amount, code: insufficient_funds }
      - update: { table: accounts, key: [params.from], set: { balance: row.balance - params.amount } }
      - update: { table: accounts, key: [params.to], set: { balance: row.balance + params.amount } }
    return: "{'from': src.balance - params.amount, 'to': dst.balance + params.amount}"
