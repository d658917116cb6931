# A double-entry ledger. A debit is positive and a credit negative, so each entry adds up to zero.
tables:
  accounts:
    columns:
      id:      {type: string, one_of: [bank, receivable, revenue, vat]}
      balance: {type: decimal, scale: 2}
    key: [id]
  entries:
    columns:
      id:      {type: int, sequence: true}
      day:     {type: date, default: "day_of(tx.now)"}
      kind:    {type: string, one_of: [invoice, payment, refund]}
      invoice: {type: int, references: invoices}
    key: [id]
  legs:
    columns:
      entry:   {type: int, references: entries}
      account: {type: string, references: accounts}
      amount:  {type: decimal, scale: 2}
    key: [entry, account]

functions:
  debit:  {params: {account: string, amount: decimal}, expr: "{'account': account, 'amount': amount}"}
  credit: {params: {account: string, amount: decimal}, expr: "debit(account, -amount)"}

procedures:
  # No other procedure writes to the ledger.
  post:
    private: true
    params: {kind: string, invoice: int, legs: [{account: string, amount: decimal}]}
    body: |
      require sum(params.legs.map(leg, leg.amount)) == 0 else unbalanced
      insert entries {kind: params.kind, invoice: params.invoice} as entry
      each leg in params.legs.filter(leg, leg.amount != 0):
        upsert accounts[leg.account] set balance = row == null ? leg.amount : row.balance + leg.amount
        insert legs {entry: entry.id, account: leg.account, amount: leg.amount}
      return entry.id
