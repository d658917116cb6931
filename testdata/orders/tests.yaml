# Tests of the orders: lockstep schema test testdata/orders/tests.yaml
schema: schema.yaml
time: 2026-03-27T12:00:00Z

tests:
  - name: an unpaid order is cancelled after 30 minutes
    transactions:
      - {procedure: sign_in, params: {session: s1, customer: ann}}
      - procedure: order
        params: {session: s1, id: o1, amount: 40}
        expect: {pending: [{id: cancel-o1, due: "2026-03-27T12:30:00Z", params: {id: o1}}]}
      - wait: 29m
        expect: {pending: [cancel-o1], rows: {orders: [{id: o1, status: open}]}}
      - wait: 1m
        expect: {pending: [], rows: {orders: [{id: o1, status: cancelled}]}}
      - {procedure: pay, params: {id: o1}, expect: {code: not_open}}

  - name: a paid order stays, and is in one nightly report
    transactions:
      - {procedure: sign_in, params: {session: s1, customer: ann}}
      - {procedure: order, params: {session: s1, id: o1, amount: 40}}
      - {procedure: pay, params: {id: o1}, after: 10m, expect: {pending: []}}
      - wait: 2d
      - {procedure: cancel, params: {id: o1}, expect: {code: already_paid}}
    rows:
      orders: [{id: o1, status: paid}]
      reports: # summer time begins in the second night
        - {until: "2026-03-28T02:00:00Z", amount: 40}
        - {until: "2026-03-29T01:00:00Z", amount: 0}

  - name: a session ends after a day
    transactions:
      - {procedure: sign_in, params: {session: s1, customer: ann}}
      - {procedure: order, params: {session: s1, id: o1, amount: 40}, after: 23h59m}
      - {procedure: order, params: {session: s1, id: o2, amount: 40}, after: 1m, expect: {code: signed_out}}
    rows:
      sessions: []
