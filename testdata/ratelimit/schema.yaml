# Two rate limiters by key. A token bucket allows a burst and then a steady rate. A
# sliding window allows a fixed number of hits in any period of its length. Both use
# tx.now, which is the same on every copy.
tables:
  # The settings for all keys of a limit.
  limits:
    columns:
      name:   {type: string}
      rate:   {type: int}       # bucket: tokens per second
      burst:  {type: int}       # bucket: tokens when full
      span:   {type: duration}  # window: its length
      within: {type: int}       # window: how many it lets through
    key: [name]
    checks:
      - {expr: "row.rate >= 1 && row.rate <= 1000000 && row.burst >= 1 && row.burst <= 1000000000", code: bad_limit}
      - {expr: "row.span >= duration('1ms') && row.within >= 1 && row.within <= 1000", code: bad_limit}
  buckets:
    columns:
      limit:  {type: string}
      key:    {type: string}
      level:  {type: int}       # thousandths of a token, so it grows by rate per millisecond
      filled: {type: timestamp} # when the level was computed
    key: [limit, key]
    indexes:
      by_filled: {columns: [filled]}
  hits:
    columns:
      limit: {type: string}
      key:   {type: string}
      at:    {type: timestamp}
      n:     {type: int}        # the revision: several hits may have one time
    key: [limit, key, at, n]

procedures:
  set_limit:
    params: {name: string, rate: int, burst: int, span: duration, within: int}
    body: |
      upsert limits {name: params.name, rate: params.rate, burst: params.burst, span: params.span,
          within: params.within}

  # Takes tokens from a key's bucket if it has enough. A rejected call writes nothing,
  # so a flood of them is cheap.
  take:
    params: {limit: string, key: string, "tokens?": int}
    body: |
      let wanted = coalesce(params.tokens, 1)
      get limits[params.limit] as limit
      require wanted >= 1 && wanted <= limit.burst else bad_count
          message 'from 1 to ' + string(limit.burst) + ' tokens can be taken at once'
      get buckets[params.limit, params.key] optional as bucket
      let full = limit.burst * 1000, passed = bucket == null ? 0 : (tx.now - bucket.filled).getMilliseconds()
      # A bucket is full after full / rate milliseconds. More would only overflow.
      let level = bucket == null ? full : min([full, bucket.level + min([passed, full / limit.rate + 1]) * limit.rate])
      let allowed = level >= wanted * 1000, left = level >= wanted * 1000 ? level - wanted * 1000 : level
      if allowed:
        upsert buckets {limit: params.limit, key: params.key, level: left, filled: tx.now}
      return {'allowed': allowed, 'left': left / 1000,
          'wait_ms': allowed ? 0 : (wanted * 1000 - level + limit.rate - 1) / limit.rate}

  # Counts a hit if the window has fewer hits than allowed. It also deletes hits that
  # are older than the window.
  hit:
    params: {limit: string, key: string}
    body: |
      get limits[params.limit] as limit
      let since = tx.now - limit.span + duration('1ms')  # the window's first millisecond
      scan hits prefix [params.limit, params.key] to [since] limit 20 as old
      each h in old:
        delete hits[h.limit, h.key, h.at, h.n]
      scan hits prefix [params.limit, params.key] from [since] as recent
      let allowed = size(recent) < limit.within
      if allowed:
        insert hits {limit: params.limit, key: params.key, at: tx.now, n: tx.revision}
      return {'allowed': allowed, 'left': limit.within - size(recent) - (allowed ? 1 : 0),
          'wait_ms': allowed ? 0 : (recent[size(recent) - limit.within].at + limit.span - tx.now).getMilliseconds()}

  # Returns the state that take or hit would see. It only reads.
  peek:
    params: {limit: string, key: string}
    body: |
      get limits[params.limit] as limit
      get buckets[params.limit, params.key] optional as bucket
      scan hits prefix [params.limit, params.key] from [tx.now - limit.span + duration('1ms')] count as recent
      let full = limit.burst * 1000, passed = bucket == null ? 0 : (tx.now - bucket.filled).getMilliseconds()
      return {'tokens': (bucket == null ? full
          : min([full, bucket.level + min([passed, full / limit.rate + 1]) * limit.rate])) / 1000, 'hits': recent}

  # Deletes a batch of idle buckets, oldest first, and returns their number. Deleting a
  # bucket that has refilled changes nothing, because new buckets are full.
  forget:
    params: {idle: duration, at_most: int}
    body: |
      require params.at_most >= 1 && params.at_most <= 1000 else bad_count
      scan buckets index by_filled to [tx.now - params.idle] limit params.at_most as idle
      each b in idle:
        get limits[b.limit] as limit
        if b.level + min([(tx.now - b.filled).getMilliseconds(), limit.burst * 1000 / limit.rate + 1]) * limit.rate
            >= limit.burst * 1000:
          delete buckets[b.limit, b.key]
      return size(idle)
