package topic

import (
	"encoding/json"
	"fmt"

	"lockstep/engine/program"
	"lockstep/engine/record"
	"lockstep/engine/value"
)

// Run executes an operation. As with the steps, an error that is a *program.Abort is its outcome,
// and any other means that the store has failed.
func Run(s record.Store, env Env, op *program.Operation, params value.Value) (result value.Value, cost uint64, err error) {
	var answer any
	cost, err = update(s, env, func(tx *txn) (err error) {
		answer, err = tx.run(op, arguments{params})
		return err
	})
	if err != nil {
		return result, cost, err
	}
	// The engine writes the value itself, so outcomes don't depend on the library's spelling.
	text, err := json.Marshal(answer)
	if err == nil {
		result, err = value.FromJSON(text)
	}
	return result, cost, err
}

// EmitStep appends a message within a transaction, or aborts.
func EmitStep(s record.Store, env Env, topic string, d Draft) (cost uint64, err error) {
	return update(s, env, func(tx *txn) error {
		l, err := tx.log(topic)
		if err != nil {
			return err
		}
		return l.write([]Message{{Key: d.Key, Value: d.Value, DelayMillis: d.DelayMillis}})
	})
}

func (tx *txn) run(op *program.Operation, args arguments) (any, error) {
	l, err := tx.log(op.Targets[0])
	if err != nil {
		return nil, err
	}
	switch op.Name {
	case opAppend:
		var messages drafts
		if err := args.decode("messages", &messages); err != nil {
			return nil, err
		}
		return l.append(messages)
	case opConfigure, opReconfigure:
		if op.Name == opReconfigure {
			if err := l.expectConfig(op.Targets[1], args); err != nil {
				return nil, err
			}
		}
		var cfg Config
		if err := args.decode("config", &cfg); err != nil {
			return nil, err
		}
		cfg.DeadLetters = op.Targets[2] // rights were checked for this one
		return l.configure(op.Targets[1], cfg, args.from(), args.get("start").Bool())
	case opHousekeep:
		l.housekeep()
		return nil, nil
	}
	c, err := tx.consumer(Ref{l.Name, op.Targets[1]})
	if err != nil {
		return nil, err
	}
	return c.run(op.Name, args)
}

func (c *consumer) run(name string, args arguments) (any, error) {
	switch name {
	case opReceive, opReceiveUntried:
		untried := name == opReceiveUntried
		return c.receive(args.get("max").Int(), args.get("lease").Int(), choice{untried, untried && args.get("newest").Bool()})
	case opAckAndReceive:
		return c.ackAndReceive(args.receipts(), args.get("max").Int(), args.get("lease").Int())
	case opAck:
		return c.settle(args.receipts(), maxSpan, c.ack)
	case opRetry:
		return c.retry(args.receipts(), args.get("after").Int(), args.get("reason").Str())
	case opRelease:
		return c.release(args.receipts(), args.get("after").Int())
	case opExtend:
		return c.extend(args.receipts(), args.get("lease").Int())
	case opRedrive:
		return c.redrive(args.get("max").Int())
	case opDiscard:
		var all offsets
		if err := args.decode("offsets", &all); err != nil {
			return nil, err
		}
		return c.discardDead(all)
	case opSeek:
		return nil, c.seek(args.from())
	case opPause:
		paused := args.get("paused").Bool()
		if c.paused && !paused {
			c.forgetPushError()
		}
		c.paused = paused
		return nil, nil
	case opRemove:
		c.remove()
		return nil, nil
	}
	return nil, fmt.Errorf("operation %s has no function", name)
}

// arguments are the params of an operation. They have the declared types.
type arguments struct{ object value.Value }

func (a arguments) get(name string) value.Value {
	i, _ := a.object.Shape().Index(name)
	return a.object.Field(i)
}

func (a arguments) decode(name string, r storable) error {
	if !decode([]byte(a.get(name).Str()), r) {
		return invalid("the param %s is damaged", name)
	}
	return nil
}

func (a arguments) from() From {
	return From{End: a.get("end").Bool(), Revision: a.get("revision").Uint()}
}

func (a arguments) receipts() []string {
	elems := a.get("receipts").Elems()
	all := make([]string, len(elems))
	for i, v := range elems {
		all[i] = v.Str()
	}
	return all
}
