package topic

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/prose"
	"lockstep/engine/record"
	"lockstep/engine/schema"
)

// Adapt is called when the present schema has replaced old, which is nil at first. It notes in the
// consumers what the change has broken, because later schemas don't show that.
func Adapt(s record.Store, env Env, old *program.Compiled) error {
	if !env.Guards || old == nil {
		return nil
	}
	isNew := func(t *schema.Topic) bool { return t != nil && old.TopicByID(t.ID) == nil }
	adds := slices.ContainsFunc(env.declared(), isNew)
	_, err := update(s, env, func(tx *txn) error {
		for _, t := range tx.declared() {
			was := old.TopicByID(t.ID)
			if was == nil || !adds && !widens(was, t) {
				continue
			}
			for _, c := range tx.open(t).consumers() {
				c.staleFilter = c.staleFilter || breaksFilter(c.Filter, was, t, tx.Schema)
				c.staleLetters = c.staleLetters || isNew(tx.Schema.Topic(c.DeadLetters))
			}
		}
		return nil
	})
	return err
}

// Dependants returns the consumers of a topic that a successor of the schema destroys or breaks.
func (r *Reader) Dependants(t *schema.Topic, next *program.Compiled) (all []schema.Dependant, err error) {
	tx := r.begin()
	for _, c := range tx.open(t).consumers() {
		s, name := c.status(0), t.Name+"/"+c.name
		add := func(count uint64, format string, args ...any) {
			detail := "the consumer " + name + " " + prose.Sprintf(format, args...)
			all = append(all, schema.Dependant{Kind: schema.OnConsumer, Name: name, Count: count, Detail: detail})
		}
		kept := next.TopicByID(t.ID)
		if kept == nil {
			open := s.Waiting + s.Leased + s.Dead
			add(open, "is deleted with its topic (unfinished messages: %d); let it finish and delete it first", open)
			continue
		}
		if !c.staleFilter && breaksFilter(c.Filter, t, kept, next) {
			effect := "so it receives nothing until it gets another filter"
			if !tx.Guards {
				effect = "so it may fail or skip messages; pause it until it has another filter"
			}
			add(s.Waiting, "has a filter that doesn't fit the topic's new type, %s", effect)
		}
		if c.DeadLetters == "" || c.lettersTrouble() != "" {
			continue
		}
		switch letters := next.Topic(c.DeadLetters); {
		case letters == nil:
			add(0, "loses %s, its topic for dead letters, and then keeps dead messages itself; give it another dead_letters", c.DeadLetters)
		case !tx.takesLetters(letters, kept):
			add(0, "can't write dead letters to %s any more, and then keeps dead messages itself; give both topics the same type", c.DeadLetters)
		}
	}
	return all, tx.err
}

// trouble says how a schema change has broken the consumer; empty if none has.
func (c *consumer) trouble() string { return cmp.Or(c.filterTrouble(), c.lettersTrouble()) }

func (c *consumer) filterTrouble() string {
	if !c.staleFilter {
		return ""
	}
	return fmt.Sprintf("the filter of consumer %s was written for an earlier type of topic %s, so its messages wait; give it another filter, and convert json fields there, as in timestamp(value.at); if it is still right, put it in parentheses", c.name, c.log.Name)
}

func (c *consumer) lettersTrouble() string {
	var what string
	switch letters := c.tx.Schema.Topic(c.DeadLetters); {
	case c.DeadLetters == "":
		return ""
	case letters == nil || c.staleLetters:
		what = "was dropped"
	case !c.tx.takesLetters(letters, c.log.Topic):
		what = "has another type"
	default:
		return ""
	}
	return fmt.Sprintf("topic %s for dead letters %s, so the consumer keeps dead messages until a redrive; set dead_letters again, to a topic that accepts them", c.DeadLetters, what)
}

func widens(was, t *schema.Topic) bool { return !was.Value.Accepts(t.Value) }

// breaksFilter reports whether a topic's new type makes a filter invalid or changes its meaning.
func breaksFilter(source string, was, t *schema.Topic, next *program.Compiled) bool {
	if source == "" || !widens(was, t) {
		return false
	}
	_, err := next.Filter(t, source)
	return err != nil || misreads(source, "", was.Value, t.Value)
}

var (
	// sameInJSON matches the uses of a field that don't depend on its declared type.
	sameInJSON = regexp.MustCompile(`\b(has|timestamp|duration|double|decimal|date)\(\s*value[\w.]*\s*\)`)
	// hugeNumber matches the integers that JSON may have as text.
	hugeNumber = regexp.MustCompile(`\d{16}|0[xX][[:xdigit:]]{14}`)
	// nullTest matches what tells a missing field from null. Only JSON does that.
	nullTest = regexp.MustCompile(`\bhas\(|\bnull\b`)
)

// uses reports whether a filter selects a field. No name stands for the whole value.
func uses(source, field string) bool {
	if field == "" {
		return regexp.MustCompile(`\bvalue\b`).MatchString(source)
	}
	name := regexp.QuoteMeta(field)
	return regexp.MustCompile(`\.\s*\??` + name + `\b|\[\s*\??['"]` + name + `['"]`).MatchString(source)
}

// misreads reports whether a filter may use a field that has become json, and is another value as
// such. It goes by the text of the filter, so in doubt it says yes.
func misreads(source, field string, was, is lang.Type) bool {
	switch was.Kind {
	case lang.KObject:
		for i, name := range was.Object.Shape.Fields {
			now := is
			if is.Kind == lang.KObject {
				_, now, _ = is.Object.Field(name)
			}
			optional := is.Kind == lang.KJSON && was.Object.Fields[i].Nullable
			if optional && uses(source, name) && nullTest.MatchString(source) || misreads(source, name, was.Object.Fields[i], now) {
				return true
			}
		}
		return false
	case lang.KList, lang.KMap:
		if is.Kind == was.Kind {
			is = elemOf(is)
		}
		return misreads(source, field, elemOf(was), is)
	}
	if is.Kind != lang.KJSON || !uses(sameInJSON.ReplaceAllString(source, ""), field) {
		return false
	}
	switch was.Kind {
	case lang.KJSON, lang.KString, lang.KBool:
		return false
	case lang.KInt, lang.KUint:
		return hugeNumber.MatchString(source)
	case lang.KDouble:
		return strings.Contains(source, "/") // 10.0 is stored as 10
	}
	return true
}

func elemOf(t lang.Type) lang.Type {
	if t.Elem == nil {
		return lang.Type{Kind: lang.KJSON}
	}
	return *t.Elem
}

// takesLetters reports whether a topic can have the dead letters of another.
func (e *Env) takesLetters(letters, of *schema.Topic) bool {
	return letters.Value.Accepts(of.Value) || e.Guards && carries(letters.Value, of.Value)
}

// carries is like Accepts, but lets values have further optional fields.
func carries(t, of lang.Type) bool {
	switch {
	case t.Kind != of.Kind || of.Nullable && !t.Nullable:
	case t.Kind == lang.KList, t.Kind == lang.KMap:
		return carries(elemOf(t), elemOf(of))
	case t.Kind == lang.KObject:
		for i, name := range t.Object.Shape.Fields {
			if _, _, ok := of.Object.Field(name); !ok && !t.Object.Fields[i].Nullable {
				return false
			}
		}
		for i, name := range of.Object.Shape.Fields {
			if _, is, ok := t.Object.Field(name); ok && !carries(is, of.Object.Fields[i]) || !ok && !of.Object.Fields[i].Nullable {
				return false
			}
		}
		return true
	}
	return t.Accepts(of)
}

// declaredPart returns a dead letter's value without the fields that its topic doesn't declare, so
// that a filter can decode it. What doesn't fit otherwise stays, and makes the filter fail.
func declaredPart(t lang.Type, raw jsontext.Value) jsontext.Value {
	var part any
	switch t.Kind {
	case lang.KList:
		var elems []jsontext.Value
		if json.Unmarshal(raw, &elems) != nil || elems == nil {
			return raw
		}
		for i := range elems {
			elems[i] = declaredPart(elemOf(t), elems[i])
		}
		part = elems
	case lang.KMap, lang.KObject:
		var fields map[string]jsontext.Value
		if json.Unmarshal(raw, &fields) != nil || fields == nil {
			return raw
		}
		for name, field := range fields { // the order has no effect
			if t.Kind == lang.KMap {
				fields[name] = declaredPart(elemOf(t), field)
			} else if _, is, ok := t.Object.Field(name); ok {
				fields[name] = declaredPart(is, field)
			} else {
				delete(fields, name)
			}
		}
		part = fields
	default:
		return raw
	}
	if text, err := json.Marshal(part, json.Deterministic(true)); err == nil {
		return text
	}
	return raw
}
