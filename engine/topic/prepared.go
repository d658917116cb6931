package topic

// A part of a transaction across groups tries its steps when it is prepared, and repeats them
// when it commits. They can't abort then.

// EmitPrepared appends a message that had room when it was prepared, even if the topic is full now.
func EmitPrepared(s Store, env Env, topic string, d Draft) (cost uint64, err error) {
	env.overfill = true
	return EmitStep(s, env, topic, d)
}

// AckPrepared acknowledges messages whose receipts were valid when they were prepared, whoever
// has them now. It passes over those that the consumer has finished or forgotten since.
func AckPrepared(s Store, env Env, receipts []string) (cost uint64, err error) {
	if len(receipts) == 0 {
		return 0, nil
	}
	return update(s, env, func(tx *txn) error {
		for _, text := range receipts {
			r, _ := parseReceipt(text)
			c, err := tx.consumer(r.Ref)
			if err != nil {
				continue // it was deleted
			}
			if p, ok := c.find(r.offset); ok && p.attempts > 0 {
				c.ack(p)
			}
		}
		return nil
	})
}

// MessageOf returns a text that is the same for all deliveries of a message to a consumer.
func MessageOf(text string) string {
	r, _ := parseReceipt(text)
	return receipt{Ref: r.Ref, offset: r.offset}.String()
}
