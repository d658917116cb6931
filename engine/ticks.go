package engine

import "lockstep/engine/dedup"

// A tick lets the past of a quiet group end at its stated time. It has no revision, and moves neither
// tx.now nor the clock of leases. It changes no running digest, like the expiry that other entries cause.

func (m *Machine) applyTick() error {
	t, err := m.reader.Tick()
	if err != nil {
		return err
	}
	if m.format >= FormatTenants && m.retention.Tick(t.ClockMillis, t.Millis) {
		m.feedKept.Tick(t.ClockMillis, m.retention.Clock(), m.revision+1)
		m.expire()
	}
	m.acknowledge(t.Origin)
	return nil
}

// tickWait returns the milliseconds after which the primary should log a tick, or 0 while nothing can expire.
func (m *Machine) tickWait() (millis int64) {
	if m.format < FormatTenants {
		return 0
	}
	for _, wait := range [...]int64{m.retention.TickWait(), m.feedKept.TickWait(), m.dropsTickWait()} {
		if millis == 0 || wait != 0 && wait < millis {
			millis = wait
		}
	}
	return millis
}

func (m *Machine) dropsTickWait() int64 {
	list := m.drops.list
	if len(list) == 0 || m.retention.Age(list[len(list)-1].clock) >= dropMillis {
		return 0
	}
	return dedup.MaxTickMillis / 2
}
