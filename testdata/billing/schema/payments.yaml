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
    body: |
      require params.amount > 0 && params.amount == round(params.amount, 2, 'down') else bad_amount
          message 'an amount must be positive, in whole cents'
      get transfers[params.id] optional as earlier
      require earlier == null else already_booked message 'the transfer ' + params.id + ' is already booked'

  pay:
    params: {transfer: string, invoice: int, amount: decimal}
    body: |
      call check_transfer(id: params.transfer, amount: params.amount)
      update invoices[params.invoice] set paid = row.paid + params.amount,
          status = row.paid + params.amount == row.gross ? 'paid' : row.status as invoice
      call post(kind: 'payment', invoice: invoice.number,
          legs: [debit('bank', params.amount), credit('receivable', params.amount)]) as entry
      insert transfers {id: params.transfer, entry: entry, amount: params.amount}
      if invoice.status == 'paid':
        forget reminder_id(invoice.number)
      return {'open': invoice.gross - invoice.paid}

  # A refund lowers the price, so the customer doesn't owe the amount again.
  refund:
    params: {transfer: string, invoice: int, amount: decimal}
    body: |
      call check_transfer(id: params.transfer, amount: params.amount)
      update invoices[params.invoice] set refunded = row.refunded + params.amount,
          status = row.refunded + params.amount == row.gross ? 'refunded' : row.status as invoice
      # Rounding the running total makes partial refunds add up to exactly the invoice's VAT.
      let vat = vat_in(invoice, invoice.refunded) - vat_in(invoice, invoice.refunded - params.amount)
      call post(kind: 'refund', invoice: invoice.number,
          legs: [debit('revenue', params.amount - vat), debit('vat', vat), credit('bank', params.amount)]) as entry
      insert transfers {id: params.transfer, entry: entry, amount: -params.amount}
      return {'vat': vat}
