# A job queue. Its consumers provide leases, retries and dead letters.
topics:
  mail:   {value: {to: string}}
  failed: {retain: {age: 30d}}
procedures:
  welcome:
    params: {to: string}
    body: |
      emit mail value params key params.to
