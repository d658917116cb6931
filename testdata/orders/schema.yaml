# Orders with all three kinds of timers: a schedule, a delayed call, and rows that expire.
tables:
  sessions:
    columns:
      id:       {type: string}
      customer: {type: string}
      ends:     {type: timestamp}
    key: [id]
    expires: ends
  orders:
    columns:
      id:       {type: string}
      customer: {type: string}
      amount:   {type: int}
      status:   {type: string} # open, paid or cancelled
    key: [id]
  # The till has one row, with the payments since the last report.
  till:
    columns:
      id:     {type: int}
      amount: {type: int}
    key: [id]
  reports:
    columns:
      until:  {type: timestamp}
      amount: {type: int}
    key: [until]

schedules:
  nightly: {cron: "0 3 * * *", time_zone: Europe/Paris, call: report}

procedures:
  # Begins a session that ends after a day.
  sign_in:
    params: {session: string, customer: string}
    steps:
      - insert: {table: sessions, row: {id: params.session, customer: params.customer, ends: "tx.now + duration('24h')"}}

  # Places an order, which must be paid within 30 minutes.
  order:
    params: {session: string, id: string, amount: int}
    steps:
      - get:     {table: sessions, key: [params.session], as: session, optional: true}
      - require: {expr: "session != null", code: signed_out}
      - insert:  {table: orders, row: {id: params.id, customer: session.customer, amount: params.amount, status: "'open'"}}
      - later:   {id: "'cancel-' + params.id", in: 30m, call: cancel, params: {id: params.id}}

  # Pays an order. The same transaction forgets the cancellation, so the two can never both happen.
  pay:
    params: {id: string}
    steps:
      - get:     {table: orders, key: [params.id], as: order}
      - require: {expr: "order.status == 'open'", code: not_open}
      - update:  {table: orders, key: [params.id], set: {status: "'paid'"}}
      - forget:  {id: "'cancel-' + params.id"}
      - get:     {table: till, key: ["1"], as: till, optional: true}
      - upsert:  {table: till, row: {id: "1", amount: "order.amount + (till == null ? 0 : till.amount)"}}

  # Cancels an order unless it is paid.
  cancel:
    params: {id: string}
    steps:
      - get:     {table: orders, key: [params.id], as: order}
      - require: {expr: "order.status != 'paid'", code: already_paid}
      - update:  {table: orders, key: [params.id], set: {status: "'cancelled'"}}

  # Empties the till. tx.due is 3:00 in Paris, even if the run is late.
  report:
    steps:
      - get:    {table: till, key: ["1"], as: till, optional: true}
      - insert: {table: reports, row: {until: tx.due, amount: "till == null ? 0 : till.amount"}}
      - upsert: {table: till, row: {id: "1", amount: "0"}}
