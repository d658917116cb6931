# Tests of the queue: lockstep schema test testdata/jobs/tests.yaml
schema: schema.yaml

tests:
  - name: a recipient gets one mail at a time
    transactions:
      - consumer: {topic: mail, name: senders}
      - {procedure: welcome, params: {to: ann}}
      - {procedure: welcome, params: {to: ann}}
      - receive: {topic: mail, consumer: senders, max: 10}
        expect: {result: [{key: ann, value: {to: ann}, attempt: 1}]}
