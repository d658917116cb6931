# Reservations: each seat of an event is claimed once. A reservation holds its seats
# until tx.now passes its expiry. If it is confirmed in time, it keeps them.
tables:
  events:
    columns:
      id:       {type: string}
      name:     {type: string}
      starts:   {type: timestamp}
      hold_for: {type: duration, default: "duration('10m')"}
    key: [id]
    checks:
      - {expr: "row.hold_for > duration('0s')", code: bad_event, message: "'seats are held for a time above zero'"}
  seats:
    columns:
      event: {type: string}
      seat:  {type: string}
      price: {type: int}            # cents
    key: [event, seat]
    checks:
      - {expr: "row.price >= 0", code: bad_price}
  reservations:
    columns:
      id:       {type: string}      # the client's choice
      event:    {type: string}
      customer: {type: string}
      status:   {type: string}
      total:    {type: int}
      expires:  {type: timestamp, optional: true}   # only while held; the others are outside the index's range
    key: [id]
    indexes:
      by_expiry:   {columns: [expires]}
      by_customer: {columns: [customer, event]}
    checks:
      - {expr: "row.status in ['held', 'confirmed', 'cancelled', 'expired']", code: bad_status}
  # The seats of each reservation. The unique index prevents double booking, even if a
  # procedure has a bug.
  claims:
    columns:
      reservation: {type: string}
      event:       {type: string}
      seat:        {type: string}
    key: [reservation, seat]
    indexes:
      by_seat: {columns: [event, seat], unique: true}

procedures:
  # Creates an event with its seats.
  add_event:
    params: {id: string, name: string, starts: timestamp, "hold_for?": duration, seats: [{seat: string, price: int}]}
    body: |
      require size(params.seats) > 0 else bad_event message 'an event needs seats'
      insert events {id: params.id, name: params.name, starts: params.starts,
          hold_for: coalesce(params.hold_for, duration('10m'))}
      each s in params.seats:
        insert seats {event: params.id, seat: s.seat, price: s.price}
      return size(params.seats)

  # Holds seats, all or none. A seat whose hold has expired is free, even if sweep has
  # not run yet.
  hold:
    params: {id: string, event: string, customer: string, seats: [string]}
    body: |
      require size(params.seats) >= 1 && size(params.seats) <= 8 else bad_seats
          message 'a reservation is of 1 to 8 seats'
      get events[params.event] as event
      require tx.now < event.starts else too_late message event.name + ' has begun'
      each wanted in params.seats collect seat.price into prices:
        get seats[params.event, wanted] as seat
        scan claims index by_seat prefix [params.event, wanted] limit 1 as taken
        each claim in taken:
          get reservations[claim.reservation] optional as other
          # It is null if this call names the seat twice.
          require other != null && other.status == 'held' && other.expires <= tx.now else seat_taken
              message 'seat ' + wanted + ' is taken'
          delete claims[claim.reservation, claim.seat]
        insert claims {reservation: params.id, event: params.event, seat: wanted}
      insert reservations {id: params.id, event: params.event, customer: params.customer, status: 'held',
          total: sum(prices), expires: tx.now + event.hold_for} as made
      return made

  # Makes a reservation final, while it is still held.
  confirm:
    params: {id: string, customer: string}
    body: |
      get reservations[params.id] as r
      require r.customer == params.customer else not_yours
      require r.status == 'held' else not_held message 'the reservation is ' + r.status
      require tx.now < r.expires else hold_expired message 'the hold ended at ' + string(r.expires)
      update reservations[params.id] set status = 'confirmed', expires = null as now
      emit confirmed value {'id': now.id, 'event': now.event, 'customer': now.customer, 'total': now.total}
      return now

  # Releases the seats of a held or confirmed reservation, before the event.
  cancel:
    params: {id: string, customer: string}
    body: |
      get reservations[params.id] as r
      require r.customer == params.customer else not_yours
      require r.status in ['held', 'confirmed'] else not_held message 'the reservation is ' + r.status
      get events[r.event] as event
      require tx.now < event.starts else too_late message event.name + ' has begun'
      scan claims prefix [params.id] as claims
      each claim in claims:
        delete claims[claim.reservation, claim.seat]
      update reservations[params.id] set status = 'cancelled', expires = null
      emit cancelled
          value {'id': r.id, 'event': r.event, 'customer': r.customer, 'refund': r.status == 'confirmed' ? r.total : 0}
      return size(claims)

  # Ends a batch of expired holds, oldest first, and returns their number. Nulls sort
  # first, so a scan from the year 1 only finds held reservations.
  sweep:
    params: {at_most: int}
    body: |
      require params.at_most >= 1 && params.at_most <= 100 else bad_count
      scan reservations index by_expiry from [timestamp('0001-01-01T00:00:00Z')] to [tx.now + duration('1ms')]
          limit params.at_most as ended
      each r in ended:
        scan claims prefix [r.id] as claims
        each claim in claims:
          delete claims[claim.reservation, claim.seat]
        update reservations[r.id] set status = 'expired', expires = null
        emit expired value {'id': r.id, 'event': r.event, 'customer': r.customer}
      return size(ended)

  # The seats of an event that nobody claims, or whose hold has expired. It only reads.
  free_seats:
    params: {event: string}
    body: |
      get events[params.event]
      scan claims index by_seat prefix [params.event] as claims
      each claim in claims collect when(r.status == 'confirmed' || r.expires > tx.now, claim.seat) into taken:
        get reservations[claim.reservation] as r
      scan seats prefix [params.event] where !(row.seat in taken) as free
      return free.map(s, {'seat': s.seat, 'price': s.price})

  # A customer's reservations. It only reads.
  of_customer:
    params: {customer: string}
    body: |
      scan reservations index by_customer prefix [params.customer] where row.status in ['held', 'confirmed']
          as found
      return found.map(r, {'id': r.id, 'event': r.event, 'status': r.status, 'total': r.total})
