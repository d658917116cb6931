# yaml-language-server: $schema=./lockstep.schema.json
schema: schema.yaml
time: "2026-01-15T00:00:00Z"
tests:
  - name: a customer gets an invoice each month, and pays it once
    transactions:
      - procedure: sign_up
        params: {id: ann, fee: "19.99"}
      - wait: 50d
      - procedure: pay
        params: {number: 1}
        expect: {result: "19.99"}
      - procedure: pay
        params: {number: 1}
        expect: {code: already_paid}
    rows:
      invoices:
        - {number: 1, customer: ann, status: paid}
        - {number: 2, customer: ann, status: open}

  - name: a fee must be above zero
    transactions:
      - procedure: sign_up
        params: {id: bob, fee: "0"}
        expect: {code: bad_fee}
