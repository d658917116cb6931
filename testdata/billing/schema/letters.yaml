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
    steps:
      - update: {table: invoices, key: [params.invoice], set: {status: "'overdue'"}, as: invoice}
      - emit: {topic: letters, key: invoice.customer, value: "letter(invoice, 'Reminder ' + string(params.level) + ' for invoice')"}
      - if:
          expr: params.level < 3
          then:
            - later:
                id: reminder_id(invoice.number)
                at: start_of(day_of(tx.now).addDays(7))
                call: remind
                params: {invoice: invoice.number, level: params.level + 1}
