package golden

import (
	"fmt"
	"slices"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/file"
	"lockstep/engine/program"
	"lockstep/engine/timer"
	"lockstep/engine/topic"
)

const redrivesSchema = `
tables: {parts: {key: [id], columns: {id: {type: string, default: tx.uuid(0)}, n: {type: int}}}}
topics: {jobs: {value: {n: int}}, failed: {}}
procedures: {tick: {return: "1"}}
schedules: {nightly: {cron: "0 3 * * *", time_zone: Europe/Paris, call: tick}}
`

// makeRedrives returns a group that gets format 7 while its messages die and are redriven. It then also
// discards messages, cancels uploads, records clocks, and imports rows with their own defaults.
func makeRedrives(t testing.TB) *primary {
	c := &courier{primary: newPrimary(t, 39, 10_000), held: map[topic.Ref][]string{}}
	c.order(entry.Encode(&entry.Format{Origin: c.origin(), TimeMillis: c.now, Version: engine.FormatFiles}))
	c.schema(redrivesSchema, nil)
	for i := range 900 {
		if i == 300 {
			c.order(entry.Encode(&entry.Format{Origin: c.origin(), TimeMillis: c.now, Version: engine.FormatGuards}))
		}
		ref, config := topic.Ref{Topic: "jobs", Consumer: "plain"}, topic.Config{Attempts: 2}
		if i%2 == 1 {
			ref.Consumer, config.DeadLetters = "lettered", "failed"
		}
		if i%100 < 2 {
			config.Filter = fmt.Sprint("value.n % 7 != ", i/100%7)
			c.operate(topic.PutConsumer(ref, config, topic.From{}))
		}
		if c.failAndRedrive(ref); i >= 300 {
			c.operate(c.laterOperation(ref))
		}
		if i%300 == 299 {
			c.checkpoint()
		}
	}
	return c.primary
}

func (c *courier) failAndRedrive(ref topic.Ref) {
	n := c.rng.IntN(100)
	switch c.rng.IntN(12) {
	case 0, 1:
		c.operate(topic.Append("jobs", []topic.Draft{{Key: []string{"", "a", "b"}[n%3], Value: fmt.Appendf(nil, `{"n":%d}`, n)}}))
	case 2:
		c.operate(topic.Ack(ref, c.take(ref, 1)))
	case 3, 4, 5:
		c.operate(topic.Retry(ref, c.take(ref, 4), 1, "busy"))
	case 6:
		c.operate(topic.Redrive(ref, 1+n%3))
	case 7:
		c.send(fmt.Sprintf(`{"import": {"table": "parts", "existing": "update", "rows": [{"n": %d}, {"n": 0}]}}`, n))
	default:
		c.receive(ref)
	}
}

// laterOperation returns an operation that needs format 7. Many find nothing to do.
func (c *courier) laterOperation(ref topic.Ref) program.Typed {
	v, err := c.View()
	c.must(err)
	defer v.Close()
	last, clock := v.Timers().Schedule("nightly").LastDueMillis, timer.Clock{Zone: "Europe/Paris", OffsetMillis: 3_600_000 << c.rng.IntN(2)}
	key := fmt.Sprint(c.rng.IntN(3))
	upload := file.Write{Path: "a", Key: key, Data: []byte(key), Step: file.Step{Begin: true}}
	all := []program.Typed{
		upload.Operation(), file.Cancel(nil, key, "a"), clock.RunSchedule("nightly", last, c.now), clock.MissRuns("nightly", last, 1, c.now),
		topic.ReceiveUntried(ref, 1, 100, false), topic.ReceiveUntried(ref, 1, 100, true),
	}
	return append(all, slices.Repeat([]program.Typed{topic.Discard(ref, []uint64{c.rng.Uint64N(100)})}, 5)...)[c.rng.IntN(10)]
}
