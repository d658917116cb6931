package partition

// HasBarrier reports whether a prepared barrier holds all writes of the group.
func (p *Partition) HasBarrier() bool {
	p.working.Lock()
	defer p.working.Unlock()
	return p.open.Load() && p.machine.HasBarrier()
}
