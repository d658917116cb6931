package topic

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"lockstep/engine/program"
	"lockstep/engine/record"
	"lockstep/engine/schema"
)

// consumer is a consumer that a call has opened.
type consumer struct {
	tx     *txn
	log    *log
	name   string
	stored []byte

	Config
	progress
	created                   uint64
	origin, sought            From // as given at its creation and its last seek
	paused                    bool
	acknowledged, redelivered uint64
	lastError                 string
	// A schema change has broken its filter, or given the name in DeadLetters to another topic.
	staleFilter, staleLetters bool

	// Dead messages have their own area, because they outlive a seek.
	deadArea  uint64
	dead      queue
	deadBytes int64
}

// progress is the part of a consumer that a seek replaces.
type progress struct {
	area                            uint64
	prefix                          []byte // of the area
	cursor                          uint64 // the first offset that it has not seen
	lastReceive                     uint64 // revision of the last delivery
	pending, ready, leased, delayed queue
	followers                       uint64 // leased messages that are in no queue (span.go)
}

func (c *consumer) fields(to *record.Codec) {
	c.Config.fields(to)
	record.Numbers(to, &c.created, &c.acknowledged, &c.redelivered, &c.deadArea, &c.area, &c.cursor, &c.lastReceive)
	record.Numbers(to, &c.deadBytes)
	record.Numbers(to, &c.origin.Revision, &c.sought.Revision)
	record.Flags(to, &c.paused, &c.origin.End, &c.sought.End, &c.staleFilter, &c.staleLetters)
	record.Texts(to, &c.lastError)
	for _, q := range []*queue{&c.pending, &c.ready, &c.leased, &c.delayed, &c.dead} {
		q.fields(to)
	}
	if c.followers != 0 || to.More() { // other records end here
		record.Numbers(to, &c.followers)
	}
}

func (c *consumer) bindQueues() {
	c.prefix = c.log.areaPrefix(c.area)
	c.pending.bind(c.tx, c.prefix, areaPending)
	c.ready.bind(c.tx, c.prefix, areaReady)
	c.leased.bind(c.tx, c.prefix, areaLeased)
	c.delayed.bind(c.tx, c.prefix, areaDelayed)
	c.dead.bind(c.tx, c.log.areaPrefix(c.deadArea), areaDead)
}

func (l *log) areaPrefix(area uint64) []byte { return numbered(subkey(l.state, keyArea, ""), area) }

func (l *log) newArea() uint64 {
	l.areas++
	return l.areas
}

func (tx *txn) consumer(ref Ref) (*consumer, error) {
	l, err := tx.log(ref.Topic)
	if err != nil {
		return nil, err
	}
	if c := l.consumer(ref.Consumer); c != nil {
		return c, nil
	}
	return nil, abort(CodeUnknownConsumer, "topic %s has no consumer %s; create it first", l.Name, quote(ref.Consumer))
}

// consumer opens a consumer; nil if there is none.
func (l *log) consumer(name string) *consumer {
	for _, c := range l.opened {
		if c.name == name {
			return c
		}
	}
	c := &consumer{tx: l.tx, log: l, name: name}
	if c.stored = l.tx.load(subkey(l.state, keyConsumer, name), c); c.stored == nil {
		return nil
	}
	c.bindQueues()
	l.opened = append(l.opened, c)
	return c
}

// consumerNames reads a sorted list. A scan would pass over many old versions of busy consumers.
func (l *log) consumerNames() (all names) {
	l.tx.get(subkey(l.state, keyNames, ""), &all)
	return all
}

func (l *log) setConsumerNames(all names) {
	slices.Sort(all)
	l.tx.put(subkey(l.state, keyNames, ""), &all)
}

func (l *log) consumers() (all []*consumer) {
	for _, name := range l.consumerNames() {
		if c := l.consumer(name); l.tx.expect(c != nil, l.state) {
			all = append(all, c)
		}
	}
	return all
}

// PauseMark begins the filter of a consumer that lockstep apply has paused and must resume. It stays as
// long as the pause, because workers repeat their settings whenever they start.
const PauseMark = "// restricted-by-apply\n"

// WithPauseMark returns a filter with the same meaning that begins with PauseMark. The given one may be empty.
func WithPauseMark(filter string) string {
	if strings.HasPrefix(filter, PauseMark) {
		return filter
	}
	return PauseMark + cmp.Or(filter, "true")
}

// configure creates a consumer, or changes its settings and keeps its position. A zero from
// means that the caller named no position, unless start is set.
func (l *log) configure(name string, cfg Config, from From, start bool) (Configured, error) {
	cfg.fillDefaults()
	if err := l.checkConfig(&cfg); err != nil {
		return Configured{}, err
	}
	c := l.consumer(name)
	if c == nil {
		return Configured{Created: true}, l.create(name, cfg, from)
	}
	if (start || from != From{}) && from != c.origin && from != c.sought {
		return Configured{}, abort(program.CodeConflict, "from: consumer %s exists and began at another position; use seek to move it, or leave from out to keep its position", name)
	}
	if cfg.Mode != c.Mode && c.pending.count > 0 {
		return Configured{}, abort(program.CodeConflict, "mode: consumer %s is %s and has messages in progress; acknowledge them or seek before you change its mode", name, c.Mode)
	}
	if l.tx.KeepsMark && c.paused && strings.HasPrefix(c.Filter, PauseMark) {
		cfg.Filter = WithPauseMark(cfg.Filter)
	}
	if c.staleFilter && cfg.Filter == c.Filter { // workers repeat their settings whenever they start
		return Configured{}, invalid("%s", c.filterTrouble())
	}
	c.Config, c.staleFilter, c.staleLetters = cfg, false, false
	return Configured{}, nil
}

func (cfg *Config) fillDefaults() {
	cfg.Mode, cfg.LeaseMillis = cmp.Or(cfg.Mode, Shared), cmp.Or(cfg.LeaseMillis, DefaultLeaseMillis)
	if cfg.DeadLetters != "" {
		cfg.Attempts = cmp.Or(cfg.Attempts, DefaultAttempts)
	}
}

// expectConfig aborts unless a consumer has the settings in the argument was. An empty one means that there is no consumer.
func (l *log) expectConfig(name string, args arguments) error {
	if args.get("was").Str() == "" {
		if l.consumer(name) != nil {
			return abort(CodeChanged, "consumer %s exists already; read its settings", name)
		}
		return nil
	}
	var was Config
	if err := args.decode("was", &was); err != nil {
		return err
	}
	was.fillDefaults()
	if c := l.consumer(name); c == nil || !bytes.Equal(encode(&was), encode(&c.Config)) {
		return abort(CodeChanged, "the settings of consumer %s have changed since they were read; read them again", name)
	}
	return nil
}

func (l *log) checkConfig(cfg *Config) error {
	switch {
	case cfg.Mode != Ordered && cfg.Mode != Shared:
		return invalid("mode must be ordered or shared, not %s", quote(cfg.Mode))
	case cfg.Attempts < 0 || cfg.Attempts > MaxAttempts:
		return invalid("attempts must be between 1 and %d", MaxAttempts)
	case cfg.DeadLetters == l.Name:
		return invalid("dead_letters must name another topic than %s", l.Name)
	case cfg.DeadLetters != "" && l.tx.Schema.Topic(cfg.DeadLetters) == nil:
		return invalid("dead_letters: there is no topic %s; declare it under topics in the schema", quote(cfg.DeadLetters))
	case cfg.DeadLetters != "" && !l.tx.takesLetters(l.tx.Schema.Topic(cfg.DeadLetters), l.Topic):
		return invalid("dead_letters: the type of %s doesn't accept the messages of %s; name a topic with the same value type, or with json", cfg.DeadLetters, l.Name)
	case len(encode(cfg)) > maxConfigBytes:
		return invalid("the settings of a consumer may have at most %d bytes; shorten its filter or headers", maxConfigBytes)
	}
	_, err := l.filter(cfg.Filter)
	return cmp.Or(err, checkDuration("lease", cfg.LeaseMillis, MaxLeaseMillis))
}

func checkDuration(field string, millis, limit int64) error {
	if millis < 0 || millis > limit {
		return invalid("%s must not be negative or longer than %dd", field, limit/day)
	}
	return nil
}

func (l *log) create(name string, cfg Config, from From) error {
	if !schema.IsConsumerName(name) {
		return invalid("%s is no name for a consumer: a name %s", quote(name), schema.ConsumerNameForm)
	}
	others := l.consumerNames()
	if len(others) >= MaxConsumers {
		return abort(program.CodeLimitExceeded, "topic %s has %d consumers, which is the limit; delete unused ones", l.Name, MaxConsumers)
	}
	l.setConsumerNames(append(others, name))
	c := &consumer{tx: l.tx, log: l, name: name, Config: cfg, origin: from, created: l.tx.Revision, deadArea: l.newArea()}
	l.opened = append(l.opened, c)
	return c.seek(from)
}

// seek moves the cursor and forgets the pending messages, which makes their receipts invalid.
func (c *consumer) seek(from From) error {
	offset, err := c.log.offsetOf(from)
	if err != nil {
		return err
	}
	c.log.discard(c.area, &c.pending)
	if err := c.rescueCopies(); err != nil {
		return err
	}
	c.sought = from
	c.progress = progress{area: c.log.newArea(), cursor: offset}
	c.bindQueues()
	return nil
}

func (c *consumer) remove() {
	l := c.log
	l.discard(c.area, &c.pending)
	l.discard(c.deadArea, &c.dead)
	l.deadBytes -= c.deadBytes
	l.setConsumerNames(slices.DeleteFunc(l.consumerNames(), func(name string) bool { return name == c.name }))
	l.opened = slices.DeleteFunc(l.opened, func(other *consumer) bool { return other == c })
	c.tx.delete(subkey(l.state, keyConsumer, c.name))
}

// PausePush pauses all push consumers, so that a fork or a restored group calls no webhooks.
func PausePush(s record.Store, env Env) error {
	_, err := update(s, env, func(tx *txn) error {
		for _, c := range tx.pushed() {
			c.paused = true
			c.forgetPushError()
		}
		return nil
	})
	return err
}

// forgetPushError keeps the error that has paused a push consumer from explaining a later pause.
func (c *consumer) forgetPushError() {
	if c.tx.Guards && c.Push != nil {
		c.lastError = ""
	}
}

func (tx *txn) pushed() (all []*consumer) {
	for _, t := range tx.declared() {
		all = append(all, tx.open(t).consumers()...)
	}
	return slices.DeleteFunc(all, func(c *consumer) bool { return c.Push == nil })
}
