# Tests of the bank's procedures: lockstep schema test testdata/bank/tests.yaml
schema: schema.yaml
given:
  accounts:
    - {id: alice, owner: Alice, balance: 100}
    - {id: bob, owner: Bob, balance: 50}

tests:
  - name: a transfer moves money, whole
    transactions:
      - procedure: transfer
        params: {from: alice, to: bob, amount: 30}
        expect: {result: {from: 70, to: 80}}
      - query: {procedure: balance, params: {id: bob}}
        expect: {result: 80}
    rows:
      accounts:
        - {id: alice, balance: 70}
        - {id: bob, balance: 80}

  - name: a transfer within one account returns its one balance
    transactions:
      - procedure: transfer
        params: {from: alice, to: alice, amount: 30}
        expect: {result: {from: 100, to: 100}}

  - name: a transfer that can't be paid changes nothing
    transactions:
      - procedure: transfer
        params: {from: alice, to: bob, amount: 101}
        expect: {code: insufficient_funds, step: "steps[3]"}
      - procedure: transfer
        params: {from: alice, to: nobody, amount: 1}
        expect: {code: not_found, step: "steps[2]", message: 'no row ["nobody"] in accounts'}
      - procedure: transfer
        params: {from: alice, to: bob, amount: 0}
        expect: {code: bad_amount}
    rows:
      accounts:
        - {id: alice, balance: 100}
        - {id: bob, balance: 50}

  # An id is executed once, however often it is sent.
  - name: a transfer sent twice happens once
    transactions:
      - procedure: transfer
        id: payment-1
        params: {from: alice, to: bob, amount: 30}
      - procedure: transfer
        id: payment-1
        params: {from: alice, to: bob, amount: 30}
        expect: {result: {from: 70, to: 80}}
      - procedure: transfer
        id: payment-1
        params: {from: alice, to: bob, amount: 31}
        expect: {status: refused, code: idempotency_key_reused}

  - name: an account is opened, filled and closed
    time: 2026-03-01T12:00:00Z
    transactions:
      - procedure: open
        after: 90s
        params: {id: carol, owner: Carol, balance: 0}
        expect:
          rows:
            accounts: {has: [{id: carol, opened: 2026-03-01T12:01:30Z}]}
      - procedure: open
        params: {id: carol, owner: Carol, balance: 0}
        expect: {code: already_exists}
      - procedure: deposit
        params: {id: carol, amount: 5}
        expect: {result: 5}
      - procedure: deposit
        params: {id: carol, amount: -5}
        expect: {code: bad_amount}
      - procedure: close
        params: {id: carol}
        expect: {code: not_empty, message: account carol still holds 5}
      - procedure: transfer
        params: {from: carol, to: bob, amount: 5}
      - procedure: close
        params: {id: carol}
    rows:
      accounts:
        has: [{id: bob, balance: 55}]
        lacks: [{id: carol}]

  - name: no way leads below zero
    transactions:
      - body: update accounts['bob'] set balance = row.balance - 51
        expect: {code: overdraft, message: account bob would be overdrawn}

  - name: an abort of SmallBank leaves every balance alone
    given: &smallbank
      customers: [{name: ann, id: 1}, {name: ben, id: 2}]
      savings: [{id: 1, balance: 10000}, {id: 2, balance: 20000}]
      checking: [{id: 1, balance: 500}, {id: 2, balance: 700}]
    transactions:
      - {procedure: deposit_checking, params: {name: ann, amount: -1}, expect: {code: bad_amount}}
      - {procedure: write_check, params: {name: ann, amount: -1}, expect: {code: bad_amount}}
      - {procedure: transact_savings, params: {name: ann, amount: -10001}, expect: {code: savings_overdrawn}}
      - {procedure: amalgamate, params: {from: ann, to: ann}, expect: {code: same_customer}}
      - {procedure: send_payment, params: {from: ann, to: ben, amount: 0}, expect: {code: bad_amount}}
      - {procedure: send_payment, params: {from: ann, to: ann, amount: 1}, expect: {code: same_customer}}
      - procedure: send_payment
        params: {from: ann, to: ben, amount: 501}
        expect: {code: insufficient_funds, message: ann has 500 of the 501 to be sent}
    rows: *smallbank

  - name: SmallBank moves money between accounts and customers
    transactions:
      - procedure: open_customers
        params:
          customers:
            - {id: 1, name: ann, savings: 10000, checking: 500}
            - {id: 2, name: ben, savings: 20000, checking: 700}
        expect: {result: 2}
      - {procedure: deposit_checking, params: {name: ann, amount: 100}, expect: {result: 600}}
      - {procedure: transact_savings, params: {name: ann, amount: -4000}, expect: {result: 6000}}
      - {procedure: send_payment, params: {from: ann, to: ben, amount: 200}, expect: {result: 400}}
      - {procedure: write_check, params: {name: ann, amount: 6400}, expect: {result: -6000}}
      - {procedure: write_check, params: {name: ann, amount: 1}, expect: {result: -6101}} # a dollar more
      - {procedure: amalgamate, params: {from: ben, to: ann}, expect: {result: 14799}}
      - {query: {procedure: customer_balance, params: {name: ben}}, expect: {result: 0}}
    rows:
      savings: [{id: 1, balance: 6000}, {id: 2, balance: 0}]
      checking: [{id: 1, balance: 14799}, {id: 2, balance: 0}]
