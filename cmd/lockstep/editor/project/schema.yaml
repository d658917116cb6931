# yaml-language-server: $schema=./lockstep.schema.json
tables:
  customers:
    columns:
      id:  {type: string}
      fee: {type: decimal, scale: 2}
    key: [id]
  invoices:
    columns:
      number:   {type: int, sequence: true}
      customer: {type: string, references: customers}
      amount:   {type: decimal, scale: 2}
      # Strings in defaults and steps are expressions, so text needs inner quotes.
      status:   {type: string, one_of: [open, paid], default: "'open'"}
    key: [number]

procedures:
  sign_up:
    params: {id: string, fee: decimal}
    steps:
      - require: {expr: "params.fee > 0", code: bad_fee}
      - insert: {table: customers, row: {id: params.id, fee: params.fee}}
  bill:
    private: true
    params: {id: string, fee: decimal}
    steps:
      - insert: {table: invoices, row: {customer: params.id, amount: params.fee}}
  pay:
    params: {number: int}
    steps:
      - get: {table: invoices, key: [params.number], as: invoice}
      - require: {expr: "invoice.status == 'open'", code: already_paid}
      - update: {table: invoices, key: [params.number], set: {status: "'paid'"}}
    return: invoice.amount

schedules:
  # Calls bill once for each customer, with the columns as params.
  monthly: {cron: "0 0 1 * *", call: bill, over: customers}
