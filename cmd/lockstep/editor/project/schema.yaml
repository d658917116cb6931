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
      # A default is an expression, so text needs inner quotes.
      status:   {type: string, one_of: [open, paid], default: "'open'"}
    key: [number]

procedures:
  sign_up:
    params: {id: string, fee: decimal}
    body: |
      require params.fee > 0 else bad_fee
      insert customers {id: params.id, fee: params.fee}
  bill:
    private: true
    params: {id: string, fee: decimal}
    body: |
      insert invoices {customer: params.id, amount: params.fee}
  pay:
    params: {number: int}
    body: |
      get invoices[params.number] as invoice
      require invoice.status == 'open' else already_paid
      update invoices[params.number] set status = 'paid'
      return invoice.amount

schedules:
  # Calls bill once for each customer, with the columns as params.
  monthly: {cron: "0 0 1 * *", call: bill, over: customers}
