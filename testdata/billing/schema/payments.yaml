# Payments and refunds may be partial. The checks of invoices limit their sums.
tables:
  transfers:
    columns:
      id:     {type: string} # from the bank, so that no transfer is booked twice
      entry:  {type: int, references: entries}
      amount: {type: decimal, scale: 2} # negative for a refund
    key: [id]

functions:
  # The VAT that is contained in a part of an invoice's total.
  vat_in:
    params: {invoice: {vat: decimal, gross: decimal}, part: decimal}
    expr: div(invoice.vat * part, invoice.gross, 2, 'half_up')

procedures:
  check_transfer:
    private: true
    params: {id: string, amount: decimal}
    steps:
      - require: {expr: "params.amount > 0 && params.amount == round(params.amount, 2, 'down')", code: bad_amount, message: "'an amount must be positive, in whole cents'"}
      - get: {table: transfers, key: [params.id], optional: true, as: earlier}
      - require: {expr: "earlier == null", code: already_booked, message: "'the transfer ' + params.id + ' is already booked'"}

  pay:
    params: {transfer: string, invoice: int, amount: decimal}
    steps:
      - call: {procedure: check_transfer, params: {id: params.transfer, amount: params.amount}}
      - update:
          table: invoices
          key: [params.invoice]
          set:
            paid: row.paid + params.amount
            status: "row.paid + params.amount == row.gross ? 'paid' : row.status"
          as: invoice
      - call:
          procedure: post
          params:
            kind: "'payment'"
            invoice: invoice.number
            legs: "[debit('bank', params.amount), credit('receivable', params.amount)]"
          as: entry
      - insert: {table: transfers, row: {id: params.transfer, entry: entry, amount: params.amount}}
      - if:
          expr: invoice.status == 'paid'
          then:
            - forget: {id: reminder_id(invoice.number)}
    return: "{'open': invoice.gross - invoice.paid}"

  # A refund lowers the price, so the customer doesn't owe the amount again.
  refund:
    params: {transfer: string, invoice: int, amount: decimal}
    steps:
      - call: {procedure: check_transfer, params: {id: params.transfer, amount: params.amount}}
      - update:
          table: invoices
          key: [params.invoice]
          set:
            refunded: row.refunded + params.amount
            status: "row.refunded + params.amount == row.gross ? 'refunded' : row.status"
          as: invoice
      # Rounding the running total makes partial refunds add up to exactly the invoice's VAT.
      - let: {vat: "vat_in(invoice, invoice.refunded) - vat_in(invoice, invoice.refunded - params.amount)"}
      - call:
          procedure: post
          params:
            kind: "'refund'"
            invoice: invoice.number
            legs: "[debit('revenue', params.amount - vat), debit('vat', vat), credit('bank', params.amount)]"
          as: entry
      - insert: {table: transfers, row: {id: params.transfer, entry: entry, amount: -params.amount}}
    return: "{'vat': vat}"
