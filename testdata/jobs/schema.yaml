# A job queue. Its consumers provide leases, retries and dead letters.
topics:
  mail:   {value: {to: string}}
  failed: {retain: {age: 30d}}
procedures:
  welcome:
    params: {to: string}
    steps:
      - emit: {topic: mail, value: params, key: params.to}
