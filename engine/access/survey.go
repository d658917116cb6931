package access

import (
	"cmp"
	"slices"

	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
)

// Extent says how far a right goes.
type Extent string

// The extents of a right.
const (
	Never     Extent = "never"
	Sometimes Extent = "sometimes" // conditions apply, or it covers only some consumers
	Always    Extent = "always"
)

func extentOf(always, sometimes bool) Extent {
	switch {
	case always:
		return Always
	case sometimes:
		return Sometimes
	}
	return Never
}

// Permit is one right to one part of a schema.
type Permit struct {
	Kind   string `json:"kind"` // table, procedure, topic or function
	Name   string `json:"name"`
	Action string `json:"action"`
	Extent Extent `json:"extent"`
}

// Survey tells people what roles permit in a group. No decision depends on it.
type Survey struct {
	Permits []Permit  `json:"permits"`
	Files   FileRules `json:"files"`
	// Reserved begins the paths that are refused whatever Files says.
	Reserved string `json:"reserved,omitempty"`
	// Emits lists the topics to which its own steps may emit. They need not be declared.
	Emits []string `json:"emits,omitempty"`
	// Void says why rules permit nothing.
	Void []string `json:"void,omitempty"`
}

// Survey lists what a caller with these roles may do with each part of the schema.
func (j *Judge) Survey(roles []string) Survey {
	s, list := Survey{Permits: []Permit{}}, j.rightsOf(roles)
	if j.guards && !slices.Contains(roles, Admin) {
		s.Reserved = Versions
	}
	for _, name := range roles {
		if problems := j.unread[name]; problems != nil {
			s.Void = append(s.Void, name+": "+problems[0].Detail)
		}
		for _, r := range j.rightsOf([]string{name}) {
			s.Files.Read, s.Files.Write = append(s.Files.Read, r.files.Read...), append(s.Files.Write, r.files.Write...)
			s.Files.When = cmp.Or(s.Files.When, r.files.When)
			s.Emits = append(s.Emits, r.emit...)
			for _, p := range r.void {
				s.Void = append(s.Void, name+": "+p.Pointer+": "+p.Detail)
			}
		}
	}
	if j.schema == nil {
		return s
	}
	for _, t := range j.schema.Tables {
		g := gateOf(list, t.Name)
		s.Permits = append(s.Permits, Permit{"table", t.Name, "read", extentOf(g.readAll || g.writeAll, g.reads())},
			Permit{"table", t.Name, "write", extentOf(g.writeAll, g.writes())}, Permit{"table", t.Name, "delete", deleteExtent(list, t)})
	}
	for _, p := range j.schema.Procs {
		if !p.Private {
			s.Permits = append(s.Permits, Permit{"procedure", p.Name, "call", callExtent(list, p)})
		}
	}
	for _, t := range j.schema.Topics {
		s.Permits = append(s.Permits, topicPermits(list, t.Name)...)
	}
	if functions := j.schema.Doc.Cursor(new(tree.Problems)).Field("functions"); functions.Here() {
		for _, name := range functions.Node.Keys {
			s.Permits = append(s.Permits, Permit{"function", name, "evaluate", extentOf(len(roles) > 0 && j.evaluates(list, name), false)})
		}
	}
	return s
}

// deleteExtent follows Pass.cascades.
func deleteExtent(list []*rights, t *schema.Table) Extent {
	always, sometimes := true, true
	for _, reached := range append([]*schema.Table{t}, t.Cascades()...) {
		g := gateOf(list, reached.Name)
		always, sometimes = always && g.writeAll, sometimes && g.writes()
	}
	return extentOf(always, sometimes)
}

// callExtent follows Pass.call, without params.
func callExtent(list []*rights, p *program.Program) Extent {
	var always, sometimes bool
	for _, r := range list {
		always = always || r.readsAll && p.ReadOnly
		for _, c := range r.call {
			if c.name == All || c.name == p.Name {
				always, sometimes = always || c.when == nil && c.rows == nil, true
			}
		}
	}
	return extentOf(always, sometimes)
}

func topicPermits(list []*rights, topic string) []Permit {
	may := func(use program.Use) bool {
		use.Topic = topic
		return slices.ContainsFunc(list, func(r *rights) bool { return r.permits(use) })
	}
	someConsumer := slices.ContainsFunc(list, func(r *rights) bool {
		return slices.ContainsFunc(r.consume, func(c ConsumeRule) bool { return r.consumes(topic, c.Consumer) })
	})
	return []Permit{
		{"topic", topic, "read", extentOf(may(program.Use{Right: program.TopicRead}), false)},
		{"topic", topic, "append", extentOf(may(program.Use{Right: program.TopicAppend}), false)},
		{"topic", topic, "consume", extentOf(may(program.Use{Right: program.TopicConsume}), someConsumer)},
	}
}
