package schema

import (
	"regexp"
	"slices"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/schema/tree"
)

// Topic is a declared topic.
type Topic struct {
	Name  string
	ID    uint32 // from 1; never reused in the schema's history
	Value lang.Type

	RetainMillis, RetainBytes int64 // 0: there is no such bound
	MaxBytes                  int64 // appends fail beyond it
}

// Retains reports whether a message stays although no consumer needs it. newerBytes is the size
// of the messages after it.
func (t *Topic) Retains(ageMillis, newerBytes int64) bool {
	return (t.RetainMillis == 0 || ageMillis < t.RetainMillis) && (t.RetainBytes == 0 || newerBytes < t.RetainBytes)
}

// Topic returns the topic with a name, or nil.
func (s *Schema) Topic(name string) *Topic {
	i, ok := slices.BinarySearchFunc(s.Topics, name, func(t *Topic, name string) int { return strings.Compare(t.Name, name) })
	if !ok {
		return nil
	}
	return s.Topics[i]
}

// TopicByID returns the topic with a number, or nil.
func (s *Schema) TopicByID(id uint32) *Topic { return s.topicByID[id] }

// TopicNames returns the names of all topics, in byte order.
func (s *Schema) TopicNames() []string {
	names := make([]string, len(s.Topics))
	for i, t := range s.Topics {
		names[i] = t.Name
	}
	return names
}

// ConsumerNameForm describes the names of consumers and of declared topics.
const ConsumerNameForm = "has 1 to 64 letters, digits, '-', '_' and '.', and begins with a letter or digit"

var consumerName = regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9_.-]*$`)

// IsConsumerName reports whether a consumer or a declared topic may have the name.
func IsConsumerName(name string) bool {
	return len(name) <= MaxNameBytes && consumerName.MatchString(name)
}

// compileTopics compiles the topics of a document. They get their numbers later.
func compileTopics(doc *Document, env *lang.Env, ps *tree.Problems) (topics []*Topic) {
	section := doc.Cursor(ps).Field("topics")
	if !section.Here() || !NeedServices(section, env.Version(), "the field topics") {
		return nil
	}
	entries := section.Entries()
	if len(entries) > MaxTopics {
		section.Fail(tree.Invalid, "%d topics; a schema has at most %d", len(entries), MaxTopics)
		return nil
	}
	for _, e := range entries {
		if !IsConsumerName(e.Key) {
			e.Value.Fail(tree.Invalid, "a topic's name %s", ConsumerNameForm)
		} else if e.Value.Node.Kind == tree.Null || e.Value.Object(nil, "value", "retain", "max_size") {
			topics = append(topics, compileTopic(e.Key, e.Value, env.Version()))
		}
	}
	return topics
}

func compileTopic(name string, c tree.Cursor, language uint32) *Topic {
	t := &Topic{Name: name, Value: lang.Type{Kind: lang.KJSON}, MaxBytes: defaultTopicBytes}
	if at := c.Field("value"); at.Here() {
		t.Value, _ = paramType(at, name, language, 0)
	}
	if size := readSize(c.Field("max_size")); size > 0 {
		t.MaxBytes = size
	}
	retain := c.Field("retain")
	if retain.Object(nil, "age", "size") {
		t.RetainMillis, t.RetainBytes = readAge(retain.Field("age")), readSize(retain.Field("size"))
	}
	switch {
	case t.RetainBytes >= t.MaxBytes:
		retain.Field("size").Fail(tree.Invalid, "retained messages would fill the topic; retain less than max_size, which is %d bytes, or raise it", t.MaxBytes)
	case t.RetainMillis == 0 && t.RetainBytes == 0:
		t.RetainMillis, t.RetainBytes = defaultRetainMillis, max(t.MaxBytes/2, 1)
	}
	return t
}

// topics assigns numbers to topics. Stored messages are never converted, so a new type must
// accept them.
func (e *evolution) topics(old *Schema, topics []*Topic) {
	if old == nil {
		old = &Schema{}
	}
	e.layout.LastTopic = old.Layout.LastTopic
	for _, t := range topics {
		if was := old.Topic(t.Name); was == nil {
			e.layout.LastTopic++
			t.ID = e.layout.LastTopic
		} else if t.ID = was.ID; !t.Value.Accepts(was.Value) {
			e.doc.Cursor(e.ps).Field("topics").Field(t.Name).Field("value").Fail(tree.Invalid,
				"the messages of %s have the type %s, which %s doesn't accept; add optional fields, make fields optional, or add another topic",
				t.Name, was.Value.Structure(), t.Value.Structure())
		}
		e.layout.Topics = append(e.layout.Topics, TopicLayout{Name: t.Name, ID: t.ID})
	}
}

// bindTopics assigns the numbers of a stored layout. It reports false if that has other topics.
func bindTopics(topics []*Topic, layout []TopicLayout) bool {
	if !slices.EqualFunc(topics, layout, func(t *Topic, l TopicLayout) bool { return t.Name == l.Name }) {
		return false
	}
	for i, t := range topics {
		t.ID = layout[i].ID
	}
	return true
}

// topicsNotIn returns the topics of s that another schema lacks. Both may be nil.
func (s *Schema) topicsNotIn(other *Schema) []*Topic {
	if s == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(s.Topics), func(t *Topic) bool { return other != nil && other.TopicByID(t.ID) != nil })
}

// topics compares the topics of two schemas. old is nil at first.
func (p *Plan) topics(old, next *Schema) {
	for _, t := range old.topicsNotIn(next) {
		p.Drops = append(p.Drops, "topics."+t.Name)
		p.Lost = append(p.Lost, Lost{Place: "topics." + t.Name, Topic: t})
	}
	for _, t := range next.Topics {
		at := "topics." + t.Name
		if old == nil || old.TopicByID(t.ID) == nil {
			p.Adds = append(p.Adds, at)
			continue
		}
		was := old.TopicByID(t.ID)
		if !was.Value.Accepts(t.Value) {
			p.Changes = append(p.Changes, at+".value")
		}
		if was.RetainMillis != t.RetainMillis || was.RetainBytes != t.RetainBytes {
			p.Changes = append(p.Changes, at+".retain")
		}
		if was.MaxBytes != t.MaxBytes {
			p.Changes = append(p.Changes, at+".max_size")
		}
	}
}
