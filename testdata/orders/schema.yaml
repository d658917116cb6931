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
    body: |
      insert sessions {id: params.session, customer: params.customer, ends: tx.now + duration('24h')}

  # Places an order, which must be paid within 30 minutes.
  order:
    params: {session: string, id: string, amount: int}
    body: |
      get sessions[params.session] optional as session
      require session != null else signed_out
      insert orders {id: params.id, customer: session.customer, amount: params.amount, status: 'open'}
      later cancel(id: params.id) in 30m id 'cancel-' + params.id

  # Pays an order. The same transaction forgets the cancellation, so the two can never both happen.
  pay:
    params: {id: string}
    body: |
      get orders[params.id] as order
      require order.status == 'open' else not_open
      update orders[params.id] set status = 'paid'
      forget 'cancel-' + params.id
      get till[1] optional as till
      upsert till {id: 1, amount: order.amount + (till == null ? 0 : till.amount)}

  # Cancels an order unless it is paid.
  cancel:
    params: {id: string}
    body: |
      get orders[params.id] as order
      require order.status != 'paid' else already_paid
      update orders[params.id] set status = 'cancelled'

  # Empties the till. tx.due is 3:00 in Paris, even if the run is late.
  report:
    body: |
      get till[1] optional as till
      insert reports {until: tx.due, amount: till == null ? 0 : till.amount}
      upsert till {id: 1, amount: 0}
