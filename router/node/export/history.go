package export

import (
	"encoding/json"
	"slices"
	"strings"

	"lockstep/engine/access"
	"lockstep/engine/feed"
	"lockstep/engine/file"
	"lockstep/engine/schema"
)

// followed has the tables and topics that a feed has shown, by their numbers. A role names what
// exists today, so it doesn't permit the events of an earlier table or topic of the same name.
type followed struct {
	tables, topics map[uint32]bool
	topicNames     map[string]bool // of these topics
	dropped        map[schema.Notice]bool
}

func newFollowed() followed {
	return followed{map[uint32]bool{}, map[uint32]bool{}, map[string]bool{}, map[schema.Notice]bool{}}
}

// followTopics notes the topics that a reader with limited rights may read now.
func (f *feedFilter) followTopics() {
	for _, name := range f.topics {
		if f.schema != nil && f.schema.Topic(name) != nil {
			f.followed.topics[f.schema.Topic(name).ID], f.followed.topicNames[name] = true, true
		}
	}
}

// wantsTable reports whether the feed shows the rows of a table, which may have been dropped since.
func (f *feedFilter) wantsTable(name string, number uint32) bool {
	return f.followed.tables[number] || f.everything && (f.all || f.shown[name])
}

func (f *feedFilter) wantsMessage(m *feed.Message) bool {
	switch {
	case !f.wantsTopic(m.Topic):
		return false
	case m.Topic == file.Topic:
		return f.files && (f.versions || !aboutVersion(m))
	}
	return f.everything || f.followed.topics[m.Number]
}

// aboutVersion reports whether a message on file.Topic names a path below access.Versions.
func aboutVersion(m *feed.Message) bool {
	var event struct{ Path string }
	return json.Unmarshal(m.Value, &event) == nil && strings.HasPrefix(event.Path, access.Versions)
}

func (f *feedFilter) wantsTopic(name string) bool {
	return f.messages && (f.all || slices.Contains(f.topics, name))
}

// notices returns those that concern the reader, with the names that it uses.
func (f *feedFilter) notices(list []schema.Notice) (wanted []schema.Notice) {
	for _, n := range list {
		name := schema.Notice{Table: n.Table, Topic: n.Topic}
		switch {
		case n.Topic != "" && !f.wantsTopic(n.Topic):
			continue
		case n.Table != "" && !f.wantsTable(n.Table, n.Number) && (n.Column != "" || !f.shown[n.Table] && !(f.all && n.Op == schema.NoticeDropped && f.named(n.Table))):
			continue
		case n.Op == schema.NoticeCreated && !n.Again && !f.followed.dropped[name]:
			continue // a new table or topic is empty, so no copy is out of date
		case n.Op == schema.NoticeDropped && n.Column == "":
			f.followed.dropped[name] = true
		}
		if t := f.table(n.Table); t != nil && t.ID == n.Number && f.names(t.RenamedFrom) && !f.names(t.Name) {
			n.Table = t.RenamedFrom
		}
		wanted = append(wanted, n)
	}
	return wanted
}
