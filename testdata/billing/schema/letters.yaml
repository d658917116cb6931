# Invoices and reminders wait in a topic for the program that sends them.
topics:
  letters: {value: {customer: string, subject: string, amount: decimal, due: date}}

functions:
  letter:
    params:
      invoice: {number: int, customer: string, issued: date, due: date, gross: decimal, paid: decimal}
      title: string
    expr: >-
      {'customer': invoice.customer,
       'subject': title + invoice.issued.format(' %Y-') + invoice.number.format('000000'),
       'amount': invoice.gross - invoice.paid,
       'due': invoice.due}
  reminder_id: {params: {invoice: int}, expr: "'remind-' + string(invoice)"}

procedures:
  # There are three reminders, a week apart. The last payment forgets the next one.
  remind:
    private: true
    params: {invoice: int, level: int}
    body: |
      update invoices[params.invoice] set status = 'overdue' as invoice
      emit letters value letter(invoice, 'Reminder ' + string(params.level) + ' for invoice') key invoice.customer
      if params.level < 3:
        later remind(invoice: invoice.number, level: params.level + 1) at start_of(day_of(tx.now).addDays(7))
            id reminder_id(invoice.number)
