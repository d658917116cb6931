# Tests of the billing: lockstep schema test testdata/billing/tests.yaml
schema: schema
time: 2026-02-28T22:00:00Z # March begins in Berlin in an hour
given:
  plans: [{id: basic, price: "9.99"}]
  vat_rates: [{country: DE, percent: "19"}]
  customers: [{id: ann, name: Ann, country: DE, plan: basic}]

tests:
  - name: a month is billed at midnight in Berlin, with each country's VAT
    transactions:
      - {procedure: set_plan, params: {id: pro, price: "49.50"}}
      - {procedure: set_vat, params: {country: US, percent: "0"}}
      - {procedure: sign_up, params: {id: bob, name: Bob, country: DE, plan: pro}}
      - {procedure: sign_up, params: {id: cy, name: Cy, country: US, plan: pro}}
      - {wait: 59m, expect: {rows: {invoices: []}}}
      - wait: 1m
    rows:
      invoices:
        - {number: 1, customer: ann, month: 2026-03-01, due: 2026-03-15, vat: "1.90", gross: "11.89"}
        - {number: 2, customer: bob, vat: "9.41", gross: "58.91"} # half a cent is rounded up
        - {number: 3, customer: cy, vat: "0.00", gross: "49.50"}
      accounts:
        - {id: receivable, balance: "120.30"}
        - {id: revenue, balance: "-108.99"}
        - {id: vat, balance: "-11.31"}

  - name: a new price and a cancellation apply from the next month on
    transactions:
      - {procedure: set_plan, params: {id: basic, price: "12"}, after: 1d}
      - {procedure: cancel, params: {customer: ann}, after: 30d} # just April, because of summer time
      - wait: 40d
    rows:
      invoices:
        - {number: 1, month: 2026-03-01, net: "9.99"}
        - {number: 2, month: 2026-04-01, net: "12.00"}

  - name: a month that has an invoice is not billed again
    given:
      invoices: [{number: 1, customer: ann, month: 2026-03-01, net: "1", vat_percent: "0", vat: "0", gross: "1"}]
    transactions:
      - wait: 1h
    rows:
      invoices: [{number: 1, gross: "1.00"}]

  - name: an invoice is paid in parts, and each transfer counts once
    transactions:
      - wait: 1h
      - {procedure: pay, params: {transfer: t1, invoice: 1, amount: "10"}, expect: {result: {open: "1.89"}, pending: [remind-1]}}
      - {procedure: pay, params: {transfer: t1, invoice: 1, amount: "10"}, expect: {code: already_booked}}
      - {procedure: pay, params: {transfer: t2, invoice: 1, amount: "1.90"}, expect: {code: overpaid, message: 0.01 too much}}
      - {procedure: pay, params: {transfer: t2, invoice: 1, amount: "-1"}, expect: {code: bad_amount}}
      - {procedure: pay, params: {transfer: t2, invoice: 1, amount: "0.001"}, expect: {code: bad_amount}}
      - {procedure: pay, params: {transfer: t2, invoice: 1, amount: "1.89"}, expect: {result: {open: "0.00"}, pending: []}}
    rows:
      invoices: [{number: 1, status: paid}]
      entries: [{id: 1, kind: invoice}, {id: 2, kind: payment}, {id: 3, kind: payment}]
      accounts: {has: [{id: bank, balance: "11.89"}, {id: receivable, balance: "0.00"}]}

  - name: refunds return the VAT to the cent
    transactions:
      - wait: 1h
      - {procedure: refund, params: {transfer: r1, invoice: 1, amount: "1"}, expect: {code: refund_too_large}}
      - {procedure: pay, params: {transfer: t1, invoice: 1, amount: "11.89"}}
      - {procedure: refund, params: {transfer: r1, invoice: 1, amount: "3.96"}, expect: {result: {vat: "0.63"}}}
      - {procedure: refund, params: {transfer: r2, invoice: 1, amount: "3.96"}, expect: {result: {vat: "0.64"}}}
      - {procedure: refund, params: {transfer: r3, invoice: 1, amount: "3.97"}, expect: {result: {vat: "0.63"}}}
    rows:
      invoices: [{number: 1, status: refunded}]
      accounts:
        - {id: bank, balance: "0.00"}
        - {id: receivable, balance: "0.00"}
        - {id: revenue, balance: "0.00"}
        - {id: vat, balance: "0.00"}

  - name: an unpaid invoice gets three reminders of the open amount
    transactions:
      - consumer: {topic: letters, name: mailer}
      - {wait: 1h, expect: {pending: [{id: remind-1, due: "2026-03-15T23:00:00Z"}]}}
      - receive: {topic: letters, consumer: mailer}
        expect: {result: [{key: ann, attempt: 1, value: {customer: ann, subject: Invoice 2026-000001, amount: "11.89", due: 2026-03-15}}]}
      - body: ack params.receipt
        params: {receipt: $receipt1}
      - {procedure: pay, params: {transfer: t1, invoice: 1, amount: "10"}}
      - {wait: 15d, expect: {rows: {invoices: [{number: 1, status: overdue}]}}}
      - receive: {topic: letters, consumer: mailer}
        expect: {result: [{key: ann, attempt: 1, value: {customer: ann, subject: Reminder 1 for invoice 2026-000001, amount: "1.89", due: 2026-03-15}}]}
      - {wait: 7d, expect: {pending: [{id: remind-1, due: "2026-03-29T22:00:00Z", params: {invoice: 1, level: 3}}]}} # summer time
      - {wait: 7d, expect: {pending: []}}

  - name: the data protects itself
    transactions:
      - wait: 1h
      - {procedure: sign_up, params: {id: bob, name: Bob, country: DE, plan: gold}, expect: {code: reference_violation}}
      - {body: "delete customers['ann']", expect: {code: reference_violation}}
      - {procedure: post, params: {kind: payment, invoice: 1, legs: []}, expect: {status: refused, code: unknown_procedure}}
