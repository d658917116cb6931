package access

import (
	"encoding/json"
	"slices"

	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
)

// ConsumeRule permits the use of a topic's consumers.
type ConsumeRule struct {
	Topic    string // or All
	Consumer string // empty: all of them, which includes managing them and reading the topic
}

// MarshalJSON returns just the topic of a rule for all consumers.
func (r ConsumeRule) MarshalJSON() ([]byte, error) {
	if r.Consumer == "" {
		return json.Marshal(r.Topic)
	}
	return json.Marshal(map[string]string{"topic": r.Topic, "consumer": r.Consumer})
}

// topicPlaces returns the places where a role names declared topics.
func topicPlaces(top tree.Cursor) []tree.Cursor {
	places := top.Field("append").Elements()
	for _, e := range top.Field("consume").Elements() {
		if e.Node.Kind == tree.Map {
			e = e.Field("topic")
		}
		places = append(places, e)
	}
	for _, e := range top.Field("read").Elements() {
		if at := e.Field("topic"); at.Here() {
			places = append(places, at)
		}
	}
	return places
}

// readTopicRules reads the fields append and consume.
func (r *Role) readTopicRules(top tree.Cursor) {
	for _, e := range few(top.Field("append")) {
		r.Append = append(r.Append, readTopic(e))
	}
	for _, e := range few(top.Field("consume")) {
		if e.Node.Kind == tree.String {
			r.Consume = append(r.Consume, ConsumeRule{Topic: readTopic(e)})
		} else if e.Object([]string{"topic"}, "consumer") {
			consumer, ok := e.Field("consumer").Text()
			if ok && !schema.IsConsumerName(consumer) {
				e.Field("consumer").Fail(tree.Invalid, "a consumer's name %s; leave it out to permit all", schema.ConsumerNameForm)
			}
			r.Consume = append(r.Consume, ConsumeRule{Topic: readTopic(e.Field("topic")), Consumer: consumer})
		}
	}
}

func readTopic(at tree.Cursor) string {
	name, ok := at.Text()
	if ok && name != All && !schema.IsConsumerName(name) {
		at.Fail(tree.Invalid, "%q is no name of a topic; * stands for all of them", name)
	}
	return name
}

// checkTopics reports topics that the schema doesn't declare.
func (c *compiler) checkTopics(top tree.Cursor) {
	for _, at := range topicPlaces(top) {
		if name := at.Node.Text; name != All && c.schema.Topic(name) == nil {
			c.fail(at, "the group's schema has no topic %q; declare it under topics", name)
		}
	}
}

func includes(topics []string, topic string) bool {
	return slices.Contains(topics, All) || slices.Contains(topics, topic)
}

// permits reports whether the role permits a use of a topic.
func (r *rights) permits(use program.Use) bool {
	switch use.Right {
	case program.TopicEmit:
		return includes(r.emit, use.Topic)
	case program.TopicAppend: // declaring a topic must not lock out those who emit to it
		return includes(r.appends, use.Topic) || includes(r.emit, use.Topic)
	case program.TopicConsume:
		return r.consumes(use.Topic, use.Consumer)
	case program.TopicRead:
		return r.readsAll || includes(r.readTopics, use.Topic) || r.consumes(use.Topic, "")
	}
	return false
}

func (r *rights) consumes(topic, consumer string) bool {
	return slices.ContainsFunc(r.consume, func(c ConsumeRule) bool {
		return (c.Topic == All || c.Topic == topic) && (c.Consumer == "" || c.Consumer == consumer)
	})
}

// TopicRefusal says which permission for a topic a caller lacks.
func TopicRefusal(caller string, use program.Use) string {
	switch {
	case use.Right == program.FileWrite:
		return FileRefusal(caller, true)
	case use.Right == program.TopicEmit:
		return caller + " may not emit to " + use.Topic
	case use.Right == program.TopicAppend:
		return caller + " may not append to " + use.Topic + "; it needs a role with append: [" + use.Topic + "]"
	case use.Right == program.TopicRead:
		return caller + " may not read " + use.Topic + "; it needs a role with read: [{topic: " + use.Topic + "}]"
	case use.Topic == "":
		return caller + " may not consume every topic; name the topic and the consumer in the step"
	case use.Consumer == "":
		return caller + " may not use all consumers of " + use.Topic + "; it needs a role with consume: [" + use.Topic + "]"
	}
	return caller + " may not use the consumer " + use.Consumer + " of " + use.Topic +
		"; it needs a role with consume: [{topic: " + use.Topic + ", consumer: " + use.Consumer + "}]"
}

// MayTopic reports whether a caller may use a topic in a certain way, or write a file.
func (j *Judge) MayTopic(who Who, nowMillis int64, use program.Use) bool {
	if use.Right == program.FileWrite {
		return j.Free(who, nowMillis) || j.fileRulesAt(who, nowMillis).permit(use.File, true)
	}
	return j.Free(who, nowMillis) || slices.ContainsFunc(j.rightsAt(who, nowMillis), func(r *rights) bool { return r.permits(use) })
}

// KnowsTopic reports whether a caller has any permission for a topic.
func (j *Judge) KnowsTopic(who Who, nowMillis int64, topic string) bool {
	return j.Free(who, nowMillis) || slices.ContainsFunc(j.rightsAt(who, nowMillis), func(r *rights) bool {
		return r.permits(program.Use{Topic: topic, Right: program.TopicAppend}) ||
			r.permits(program.Use{Topic: topic, Right: program.TopicRead}) ||
			slices.ContainsFunc(r.consume, func(c ConsumeRule) bool { return c.Topic == All || c.Topic == topic })
	})
}
