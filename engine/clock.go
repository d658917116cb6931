package engine

import (
	"lockstep/engine/entry"
	"lockstep/engine/value"
)

// advance moves the clocks to an entry's timestamp and drops what has expired.
func (m *Machine) advance(stamp int64) {
	m.tick(stamp)
	m.retention.Advance(stamp)
	m.expire()
}

func (m *Machine) expire() {
	m.expireDrops()
	m.parts.Claims.Expire(m.nowMillis)
	if before := m.feedKept.Trim(m.retention.Clock()); before > 0 {
		m.trimFeed(before)
	}
	dropped, rolled := m.retention.Roll(m.revision + 1)
	for _, bucket := range dropped {
		m.outcomes.Drop(m.batch, bucket)
		if m.format >= FormatServices {
			m.rows.DropEntries(m.batch, receiptKey(bucket, ""))
		}
	}
	if rolled {
		m.sessions.Expire(m.batch, &m.retention)
	}
}

// While tx.now is ahead of real time it runs slower, by one part in catchUpShare.
const catchUpShare = 8

// maxTickMillis limits how far one entry moves tx.now while it is ahead. If the previous
// entry had a wrong timestamp in the past, the time between the two entries only seems
// long.
const maxTickMillis = 10 * 60 * 1000

// tick moves tx.now to an entry's timestamp; it never goes back. If an earlier entry had
// a wrong timestamp in the future, tx.now is ahead. It then runs a little slower than the
// timestamps until they catch up, so that leases still expire. In the first format it
// stood still.
func (m *Machine) tick(stamp int64) {
	last := m.retention.LastStamp()
	switch {
	case stamp >= m.nowMillis:
		m.nowMillis = stamp
	case m.format >= formatAgreedTime && last != 0 && stamp > last:
		// Subtracting whole parts prevents short steps from being rounded to nothing.
		passed := (stamp - last) - (stamp/catchUpShare - last/catchUpShare)
		m.nowMillis = min(m.nowMillis+min(passed, maxTickMillis), entry.MaxTimeMillis)
	}
}

// instant returns a timestamp of Unix milliseconds.
func instant(millis int64) value.Value {
	return value.OfTimestamp(millis/1000, int32(millis%1000)*1e6)
}
