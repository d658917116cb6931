package engine

import (
	"errors"

	"lockstep/engine/dedup"
	"lockstep/engine/keyspace"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/timer"
	"lockstep/engine/topic"
	"lockstep/engine/value"
)

// readingMillis is how long the messages of a backup can be read at least. If a restored group would
// remove some earlier, it begins with paused timers.
const readingMillis = 60 * 60 * 1000

func topicSubject() subject {
	return subject{
		name: "topic", since: FormatServices, spaces: []byte{keyspace.Messages, keyspace.Topics}, operations: topic.Operations(),
		// A worker gives up if it can't extend its lease, and a longer lease changes nothing that a cut needs.
		passesMarks: func(operation string) bool { return operation == "topic.extend" },
		run: func(m *Machine, c *opCall) (value.Value, *program.Abort, error) {
			if m.parts.checked {
				for _, key := range topic.Disturbs(c.Operation, c.Params) {
					m.parts.Disturb(key)
				}
			}
			env := m.topicEnv()
			if m.format >= FormatTenants {
				env.Sender = topic.Sender{Name: c.Caller, Claims: m.access.claimsOf(c.item)}
			}
			return m.endOperation(topic.Run(overlayRecords{&m.executor}, env, c.Operation, c.Params))
		},
		load: func(m *Machine) error {
			m.topics.paused = pausedIn(overlayRecords{&m.executor})
			return nil
		},
		newSchema: func(m *Machine, old *program.Compiled) error {
			return topic.Adapt(overlayRecords{&m.executor}, m.topicEnv(), old)
		},
		dependants: func(v *View, next *program.Compiled, stop <-chan struct{}) (all []schema.Dependant, err error) {
			for _, t := range v.compiled.Topics {
				if stopped(stop) {
					return nil, ErrStopped
				}
				found, err := v.Topics().Dependants(t, next)
				if err != nil {
					return nil, err
				}
				all = append(all, found...)
			}
			return all, nil
		},
		paused: func(m *Machine) error {
			records := overlayRecords{&m.executor}
			aging, err := topic.NewReader(records, m.topicEnv()).Aging(readingMillis)
			if aging && err == nil && m.format >= FormatTimers {
				err = m.updateTimers((*timer.Writer).Pause)
			}
			return errors.Join(err, topic.PausePush(records, m.topicEnv()))
		},
	}
}

// topicEnvAt describes the group's state to package topic.
func topicEnvAt(pos Position, r *dedup.Retention, c *program.Compiled, groupStart uint64) topic.Env {
	return topic.Env{
		Schema: c, MessageSpace: keyspace.Messages, StateSpace: keyspace.Topics,
		Guards: pos.Format >= FormatGuards, KeepsMark: pos.Format >= FormatTenants, Recreated: groupStart > 0,
		Safe: pos.Format >= FormatSafety, KeepsUsedIDs: pos.KeepsUsedIDs(),
		Revision: pos.Revision, Incarnation: pos.Incarnation,
		NowMillis: pos.NowMillis, StampMillis: pos.StampMillis, ClockMillis: r.Clock() - r.Ticked(), TickedMillis: r.Ticked(), KeepIDsMillis: r.KeepMillis(),
	}
}

// topicState is what a Machine keeps for package topic between items. None of it is replicated.
type topicState struct {
	filters topic.Filters
	paused  func() (bool, error)
}

// topicEnv describes the machine's present state to package topic.
func (m *Machine) topicEnv() topic.Env {
	env := topicEnvAt(m.Position(), &m.retention, m.compiled, m.feed.Extent().GroupStart)
	env.FullUntil = m.quota.fullUntil
	if env.Filters = &m.topics.filters; env.Guards && m.parts.Len() > 0 {
		env.Parts = &m.parts
	}
	if env.Guards {
		env.Paused = m.topics.paused
	}
	return env
}

// Topics reads the topics and consumers of the view. It checks no rights.
func (v *View) Topics() *topic.Reader {
	env := topicEnvAt(v.pos, &v.retention, v.compiled, v.feed.GroupStart)
	env.Paused = pausedIn(v.Records()) // in older formats too, so that no housekeeping is due
	return topic.NewReader(v.Records(), env)
}

// Append appends the message of an emit step to a declared topic.
func (e *executor) Append(t *schema.Topic, key string, delayMillis int64, v value.Value) (*program.Abort, error) {
	e.scratch = value.AppendJSON(e.scratch[:0], v)
	draft := topic.Draft{Key: key, Value: e.scratch, DelayMillis: delayMillis}
	e.parts.emit(t, draft)
	return e.chargeStep(topic.EmitStep(overlayRecords{e}, e.machine.topicEnv(), t.Name, draft))
}

// Ack acknowledges the message of an ack step.
func (e *executor) Ack(t *schema.Topic, consumer, receipt string) (*program.Abort, error) {
	ref := topic.Ref{Consumer: consumer}
	if t != nil {
		ref.Topic = t.Name
	}
	e.markAck(receipt)
	e.acknowledges = true
	return e.chargeStep(topic.AckStep(overlayRecords{e}, e.machine.topicEnv(), ref, receipt))
}

// deleteTopics deletes the messages and consumers of dropped topics. The overlay has none of
// them, because a commit precedes every schema change.
func deleteTopics(b keyspace.Batch, ids []uint32) {
	for _, id := range ids {
		for _, space := range []byte{keyspace.Messages, keyspace.Topics} {
			keyspace.DeletePrefix(b, keyspace.Prefix(space, id))
		}
	}
}
