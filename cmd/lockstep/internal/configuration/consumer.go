package configuration

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"lockstep/cmd/lockstep/cli"
	"lockstep/engine/schema/body"
	"lockstep/engine/topic"
	"lockstep/router/client"
	"lockstep/router/units"
)

func (o *object) consumerConfig() client.ConsumerConfig {
	spec := decoded[consumerSpec](o.doc)
	cfg := client.ConsumerConfig{Mode: spec.Mode, Attempts: spec.Attempts, DeadLetters: spec.DeadLetters, Filter: spec.Filter, Push: spec.Push}
	cfg.Lease, _ = units.Duration(spec.Lease) // normalize has checked it
	return cfg
}

// isMarked reports whether a guard has paused a consumer. A person's pause has no mark, and stays.
func isMarked(cfg client.ConsumerConfig) bool { return strings.HasPrefix(cfg.Filter, topic.PauseMark) }

func marked(cfg client.ConsumerConfig) client.ConsumerConfig {
	cfg.Filter = topic.WithPauseMark(cfg.Filter)
	return cfg
}

// consumerEditor changes a consumer, unless somebody else has. Its route has no preconditions.
type consumerEditor struct {
	*client.Consumer
	group    string
	known    *object // nil if it doesn't exist
	file     *object
	ownPause bool // a guard has paused it, perhaps in an earlier run
}

func (e *consumerEditor) put(ctx context.Context, cfg client.ConsumerConfig) ([]string, error) {
	now, err := e.Info(ctx)
	absent := client.HasCode(err, "unknown_consumer")
	if err != nil && !absent {
		return nil, err
	}
	if absent != (e.known == nil) {
		return nil, errChanged
	}
	if !absent && !e.expects(liveConsumer(e.group, &now)) {
		return nil, cmp.Or(e.keepMark(ctx, &now), error(errChanged))
	}
	if now, err = e.Put(ctx, cfg); err != nil {
		return nil, err
	}
	e.known = liveConsumer(e.group, &now)
	return now.Warnings, nil
}

// expects reports whether nobody has given the consumer other settings. A worker that starts during
// a guard's pause may have put the former ones or those of the file.
func (e *consumerEditor) expects(now *object) bool {
	if !e.ownPause {
		return same(now.doc, e.known.doc)
	}
	equals := func(o *object) bool {
		return reflect.DeepEqual(marked(now.consumerConfig()), marked(o.consumerConfig()))
	}
	return equals(e.known) || equals(e.file)
}

// keepMark restores a mark that a worker has removed, so that a later run ends the pause. A group keeps
// the mark by itself only while the consumer is paused, and only from format 9 on.
func (e *consumerEditor) keepMark(ctx context.Context, now *client.ConsumerInfo) error {
	cfg := liveConsumer(e.group, now).consumerConfig()
	hadMark := e.ownPause && isMarked(e.known.consumerConfig())
	if !hadMark || !now.Paused || isMarked(cfg) {
		return nil
	}
	_, err := e.Put(ctx, marked(cfg))
	return err
}

// suspend marks and pauses the consumer. One that a schema has broken refuses its own settings. It gets
// no mark, because a new text would revive its filter.
func (e *consumerEditor) suspend(ctx context.Context) error {
	now, err := e.Info(ctx)
	if err != nil {
		return err
	}
	if now.Paused && !e.ownPause { // the mark would let this run end a person's pause
		return errChanged
	}
	cfg := e.known.consumerConfig()
	_, err = e.put(ctx, cfg)
	if err == nil {
		_, err = e.put(ctx, marked(cfg))
	}
	if err != nil && !leftAsPlanned(err) {
		return err
	}
	e.ownPause = true
	now, err = e.Pause(ctx)
	if err != nil {
		return err
	}
	return e.keepMark(ctx, &now)
}

// store sets the final settings and ends a guard's pause. The mark goes last, so an interruption loses nothing.
func (e *consumerEditor) store(ctx context.Context, cfg client.ConsumerConfig) ([]string, error) {
	if e.ownPause && !isMarked(e.known.consumerConfig()) { // the mark would hide from the group that a broken filter is unchanged
		if _, err := e.put(ctx, cfg); err != nil {
			return nil, err
		}
	}
	if e.ownPause {
		if _, err := e.put(ctx, marked(cfg)); err != nil {
			return nil, err
		}
		if _, err := e.Resume(ctx); err != nil {
			return nil, err
		}
	}
	return e.put(ctx, cfg)
}

func (p *Plan) consumer(_ context.Context, c *Change) error {
	group, topic, name := c.consumer()
	cfg := c.is.consumerConfig()
	stored := ""
	if c.was != nil {
		stored = c.was.consumerConfig().Filter
	}
	review := body.ReviewFilter(cfg.Filter, stored)
	if !review.Mistakes.None() {
		return c.is.wrong("/filter", "%s", review.Mistakes.List()[0].Detail)
	}
	mistake, err := p.checkConsumer(c.is)
	if err != nil {
		return err
	}
	if mistake != "" && marked(cfg).Filter != marked(client.ConsumerConfig{Filter: stored}).Filter {
		return c.is.wrong("/filter", "%s", mistake)
	}
	c.warn(review.Warnings()...)
	editor := &consumerEditor{Consumer: p.cluster.cl.Topic(group, topic).Consumer(name), group: group, known: c.was, file: c.is}
	c.send = func(ctx context.Context) ([]string, error) { return editor.store(ctx, cfg) }
	if c.was != nil {
		editor.ownPause = isMarked(c.was.consumerConfig())
		p.guardConsumer(c, editor)
		return nil
	}
	cfg.From = c.is.from
	if n := p.cluster.messages[group+"/"+topic]; n > 0 && c.is.start() == client.FromStart {
		c.warn(fmt.Sprintf("it begins at the start of the topic, which has %s; to skip those, write from: end", cli.Counted(n, "message")))
	}
	return nil
}

// guardConsumer pauses a consumer whose messages will go elsewhere, while their senders or receivers change.
func (p *Plan) guardConsumer(c *Change, editor *consumerEditor) {
	group, topic, _ := c.consumer()
	was, is := c.was.consumerConfig(), c.is.consumerConfig()
	sameWay := was.Filter == is.Filter && was.DeadLetters == is.DeadLetters && reflect.DeepEqual(was.Push, is.Push)
	against := p.earlier(func(other *Change) bool {
		feeds := other.Kind == kindConsumer && other.is.group() == group && other.is.consumerConfig().DeadLetters == topic
		return feeds || other.shapes(group) || other.covers(group)
	})
	if sameWay || c.was.paused || len(against) == 0 {
		return
	}
	c.Meanwhile = "it is paused"
	c.guard = &guard{against: against, raise: editor.suspend, lower: func(ctx context.Context) error {
		if editor.ownPause {
			if _, err := editor.Resume(ctx); err != nil {
				return err
			}
		}
		_, err := editor.put(ctx, was)
		return err
	}}
}

// warnOfPauses names the folder's consumers that are paused. A pause without a mark may be a person's, so it stays.
// But an interrupted run leaves such a pause too, if the consumer could not take or keep the mark.
func (p *Plan) warnOfPauses() {
	for _, was := range p.cluster.objects.sorted() {
		if was.Kind != kindConsumer || !was.paused || p.folder[was.Ref] == nil {
			continue
		}
		changes := slices.ContainsFunc(p.Changes, func(c *Change) bool { return c.Ref == was.Ref })
		resume := p.command("resume", was)
		text := fmt.Sprintf("the %s is paused, and apply leaves it so; to resume it: %s", was, resume)
		switch {
		case changes && isMarked(was.consumerConfig()):
			text = fmt.Sprintf("an interrupted run has paused the %s; lockstep apply resumes it with the settings of its file", was)
		case changes:
			text = fmt.Sprintf("the %s is paused, and apply leaves it so; to resume it once its file is applied: %s", was, resume)
		}
		p.Warnings = append(p.Warnings, text)
	}
}

// checkConsumer returns what a node will say about a consumer once the schema has changed.
func (p *Plan) checkConsumer(o *object) (mistake string, err error) {
	group, topic, _ := o.consumer()
	s, cfg := p.compiled(group), o.consumerConfig()
	switch {
	case p.planned(Ref{kindSchema, group}) == nil:
		return "", o.wrong("", "the group %s has no schema: add groups/%[1]s/schema.yaml", cmp.Or(o.series, group))
	case s == nil:
	case s.Schema.Topic(topic) == nil:
		return "", o.wrong("", "the schema of %s has no topic %s: declare it under topics, or remove this file", group, topic)
	case cfg.DeadLetters == topic || cfg.DeadLetters != "" && s.Schema.Topic(cfg.DeadLetters) == nil:
		return "", o.wrong("/dead_letters", "name another topic of the schema of %s", group)
	case cfg.Filter != "":
		filter, err := s.Filter(s.Schema.Topic(topic), cfg.Filter)
		if err != nil {
			return "", o.wrong("/filter", "%v", err)
		}
		return filter.Mistake(), nil
	}
	return "", nil
}

// start returns where a consumer begins or began.
func (o *object) start() client.Position {
	if o.from == "" || o.from == "0" {
		return client.FromStart
	}
	return o.from
}

// portableStart replaces a revision, which means nothing in another cluster. Like the end, it has skipped old messages.
// So has a seek to the end. Any other seek may be a replay, which must not make another cluster send its old messages.
func (o *object) portableStart() client.Position {
	if o.start() == client.FromStart && o.moved != client.FromEnd {
		return client.FromStart
	}
	return client.FromEnd
}

func positionText(at client.Position) string {
	if at == client.FromStart || at == client.FromEnd {
		return "the " + string(at)
	}
	return "revision " + string(at)
}

// withStart adds a position to a consumer's normal form, unless it is the default.
func withStart(doc []byte, from client.Position) []byte {
	if from == client.FromStart {
		return doc
	}
	text, _ := from.MarshalJSON() // it is a text or a number
	return fmt.Appendf(nil, `{"from":%s,%s`, text, doc[1:])
}
