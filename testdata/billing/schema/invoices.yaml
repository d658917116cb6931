# Each active customer gets an invoice at the start of a month.
tables:
  invoices:
    columns:
      number:      {type: int, sequence: true}
      customer:    {type: string, references: customers}
      month:       {type: date} # its first day
      issued:      {type: date, default: "day_of(tx.now)"}
      due:         {type: date, default: "day_of(tx.now).addDays(14)"}
      # An invoice keeps its price and rate, also if they change later.
      net:         {type: decimal, scale: 2}
      vat_percent: {type: decimal, scale: 2}
      vat:         {type: decimal, scale: 2}
      gross:       {type: decimal, scale: 2}
      paid:        {type: decimal, scale: 2, default: 0}
      refunded:    {type: decimal, scale: 2, default: 0}
      status:      {type: string, one_of: [open, overdue, paid, refunded], default: "'open'"}
    key: [number]
    indexes:
      by_customer: {columns: [customer, month], unique: true}
    checks:
      - {expr: "row.gross == row.net + row.vat", code: bad_total}
      - {expr: "row.paid <= row.gross", code: overpaid, message: "string(row.paid - row.gross) + ' too much'"}
      - {expr: "row.refunded <= row.paid", code: refund_too_large}

functions:
  vat_on: {params: {net: decimal, percent: decimal}, expr: "div(net * percent, 100, 2, 'half_up')"}

procedures:
  bill:
    private: true
    params: {customer: string}
    body: |
      # With tx.due, a late run still bills the month for which it was planned.
      let month = day_of(tx.due).startOfMonth()
      get customers[params.customer] as customer
      # A run calls this once for each customer, but you may start an extra run in the same month.
      scan invoices index by_customer prefix [customer.id, month] count as billed
      if customer.status == 'active' && billed == 0:
        get plans[customer.plan] as plan
        get vat_rates[customer.country] as rate
        let vat = vat_on(plan.price, rate.percent)
        insert invoices {customer: customer.id, month: month, net: plan.price, vat_percent: rate.percent, vat: vat,
            gross: plan.price + vat} as invoice
        call post(kind: 'invoice', invoice: invoice.number,
            legs: [debit('receivable', invoice.gross), credit('revenue', invoice.net), credit('vat', invoice.vat)])
        emit letters value letter(invoice, 'Invoice') key customer.id
        later remind(invoice: invoice.number, level: 1) at start_of(invoice.due.addDays(1))
            id reminder_id(invoice.number)

schedules:
  monthly:
    cron: "0 0 1 * *"
    time_zone: Europe/Berlin
    over: customers
    call: bill
    params: {customer: row.id}
