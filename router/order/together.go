package order

// SubmitAll is Submit for requests that should share an entry. They are queued in order.
func (o *Orderer) SubmitAll(requests []*Request) {
	var fx effects
	now := o.now()
	o.mu.Lock()
	for _, r := range requests {
		if err := o.admit(r, now); err != nil {
			if r.Attempted {
				err = ErrOutcomeUnknown
			}
			fx.answer(r, Answer{Err: err})
		}
	}
	o.kick(&fx)
	o.mu.Unlock()
	o.perform(&fx)
}
