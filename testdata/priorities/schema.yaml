# A job queue. Workers lease jobs for a limited time, ordered by priority and then by
# how long they have been ready. If a worker neither completes nor extends its lease,
# the lease expires and the job is leased again. After its last attempt, a job becomes
# a dead letter.
tables:
  queues:
    columns:
      name:         {type: string}
      lease_for:    {type: duration}          # how long a job is hidden from others
      max_attempts: {type: int}
      back_off_ms:  {type: int}               # after the first failure; doubles each time
      next:         {type: int, default: "1"} # number of the next job
      completed:    {type: int, default: "0"}
    key: [name]
    checks:
      - {expr: "row.max_attempts >= 1 && row.back_off_ms >= 0 && row.back_off_ms <= 3600000 && row.lease_for > duration('0s')", code: bad_queue}
  jobs:
    columns:
      queue:    {type: string}
      number:   {type: int}
      payload:  {type: json}
      priority: {type: int}                   # 0 urgent, 1 normal, 2 whenever there is time
      class:    {type: int, optional: true}   # the priority; null while the last attempt runs
      visible:  {type: timestamp}             # when it is due, or its lease expires
      attempts: {type: int, default: "0"}
      worker:   {type: string, optional: true}
      token:    {type: int, optional: true}   # the tx.revision of the lease
      error:    {type: string, optional: true}
    key: [queue, number]
    indexes:
      # Ready jobs are at the front of their class. Jobs in their last attempt have a null
      # class, which sorts first and is never leased.
      ready: {columns: [queue, class, visible]}
    checks:
      - {expr: "row.priority >= 0 && row.priority <= 2", code: bad_priority, message: "'priorities are 0, 1 and 2'"}
  dead:
    columns:
      queue:    {type: string}
      number:   {type: int}
      payload:  {type: json}
      priority: {type: int}
      attempts: {type: int}
      error:    {type: string}
      died:     {type: timestamp}
    key: [queue, number]

procedures:
  create_queue:
    params: {name: string, lease_for: duration, max_attempts: int, back_off_ms: int}
    body: |
      insert queues {name: params.name, lease_for: params.lease_for, max_attempts: params.max_attempts,
          back_off_ms: params.back_off_ms}

  # Adds jobs and returns their numbers.
  enqueue:
    params: {queue: string, jobs: [{payload: json, "priority?": int, "delay?": duration}]}
    body: |
      get queues[params.queue] as queue
      each job, i in params.jobs collect made.number into numbers:
        let priority = coalesce(job.priority, 1)
        insert jobs {queue: queue.name, number: queue.next + i, payload: job.payload, priority: priority,
            class: priority, visible: tx.now + coalesce(job.delay, duration('0s'))} as made
      update queues[queue.name] set next = row.next + size(params.jobs)
      return numbers

  # Returns the next job and a token that proves the lease, or null if no job is ready.
  # It also turns up to two jobs whose last lease has expired into dead letters.
  lease:
    params: {queue: string, worker: string}
    body: |
      get queues[params.queue] as queue
      scan jobs index ready prefix [queue.name, null] to [tx.now] limit 2 as lost
      each job in lost:
        delete jobs[job.queue, job.number]
        let reason = 'the lease of ' + coalesce(job.worker, 'nobody') + ' ran out'
        insert dead {queue: job.queue, number: job.number, payload: job.payload, priority: job.priority,
            attempts: job.attempts, error: reason, died: tx.now}
        emit dead value {'queue': job.queue, 'number': job.number, 'error': reason}
      each class in [0, 1, 2] collect first into by_class:
        scan jobs index ready prefix [queue.name, class] to [tx.now + duration('1ms')] limit 1 as first
      let found = by_class[0] + by_class[1] + by_class[2]
      each job in size(found) > 0 ? [found[0]] : []
          collect {'number': taken.number, 'token': taken.token, 'attempt': taken.attempts, 'until': taken.visible,
              'payload': taken.payload}
          into given:
        update jobs[job.queue, job.number] set class = when(row.attempts + 1 < queue.max_attempts, row.priority),
            visible = tx.now + queue.lease_for, attempts = row.attempts + 1, worker = params.worker,
            token = tx.revision as taken
      return when(size(given) > 0, given[0])

  # Extends a lease.
  heartbeat:
    params: {queue: string, number: int, token: int}
    body: |
      get queues[params.queue] as queue
      get jobs[params.queue, params.number] as job
      require job.token == params.token else lease_lost
      update jobs[job.queue, job.number] set visible = tx.now + queue.lease_for as now
      return now.visible

  # Completes a job. It aborts if the lease was lost, because another worker may have
  # done the job too.
  complete:
    params: {queue: string, number: int, token: int, "result?": json}
    body: |
      get jobs[params.queue, params.number] as job
      require job.token == params.token else lease_lost
      delete jobs[job.queue, job.number]
      update queues[job.queue] set completed = row.completed + 1
      emit completed value {'queue': job.queue, 'number': job.number, 'worker': job.worker, 'result': params.result}

  # Reports a failed attempt. The job is ready again after a delay that doubles with
  # each attempt, up to 64 times the first, minus a random part of up to half. After the
  # last attempt the job is dead. Returns the delay in milliseconds, or null.
  fail:
    params: {queue: string, number: int, token: int, error: string}
    body: |
      get queues[params.queue] as queue
      get jobs[params.queue, params.number] as job
      require job.token == params.token else lease_lost
      let last = job.class == null,
          longest = queue.back_off_ms * [1, 2, 4, 8, 16, 32, 64][min([job.attempts - 1, 6])]
      let pause = longest - int(double(longest) * tx.random(0) / 2.0)
      if last:
        delete jobs[job.queue, job.number]
        insert dead {queue: job.queue, number: job.number, payload: job.payload, priority: job.priority,
            attempts: job.attempts, error: params.error, died: tx.now}
        emit dead value {'queue': job.queue, 'number': job.number, 'error': params.error}
      else:
        update jobs[job.queue, job.number] set visible = tx.now + duration(string(pause) + 'ms'), worker = null,
            token = null, error = params.error
      return when(!last, pause)

  # Requeues a dead letter and resets its attempts.
  revive:
    params: {queue: string, number: int}
    body: |
      delete dead[params.queue, params.number] as letter
      insert jobs {queue: letter.queue, number: letter.number, payload: letter.payload, priority: letter.priority,
          class: letter.priority, visible: tx.now, error: letter.error}

  # How many jobs a queue has, and how many of them are ready. It only reads, and
  # counts to 1,000 of each.
  depth:
    params: {queue: string}
    body: |
      get queues[params.queue] as queue
      scan jobs prefix [queue.name] limit 1000 count partial as all
      each class in [0, 1, 2] collect ready into by_class:
        scan jobs index ready prefix [queue.name, class] to [tx.now + duration('1ms')] limit 1000 count partial
            as ready
      scan dead prefix [queue.name] limit 1000 count partial as buried
      return {'jobs': all, 'ready': by_class, 'dead': buried, 'completed': queue.completed}
