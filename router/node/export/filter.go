package export

import (
	"fmt"
	"slices"
	"strings"

	"lockstep/engine/access"
	"lockstep/engine/feed"
	"lockstep/engine/file"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/prose"
	"lockstep/engine/schema"
	"lockstep/engine/schema/body"
	"lockstep/engine/value"
	"lockstep/router/api"
	"lockstep/router/node/replica"
)

// feedFilter removes the events that a reader didn't ask for. Access is settled at the start: the
// feed is rejected, or it announces what it shows. Nothing of that is hidden later, because a reader
// that resumes after a hidden event would never get it.
type feedFilter struct {
	tables, topics []string
	all            bool       // neither tables nor topics were named
	where          *lang.Expr // nil matches every change
	outline        lang.Outline
	frame          lang.Frame

	// The reader's access at the last refresh.
	initialized bool
	rules       *replica.Rules // nil allows everything
	schema      *program.Compiled
	shown       map[string]bool // the tables that the feed shows, including dropped ones
	messages    bool            // it shows messages too
	sees        func(table string) bool
	named       func(table string) bool // the reader's roles name it, although it may be gone
	everything  bool                    // the reader may read all tables and topics, also former ones
	seesDropped bool                    // it may read columns that are gone
	followed    followed
	own         *ownRows // nil if the feed shows only whole tables
	unannounced bool     // the feed has yet to announce what it shows
	fileAccess
}

// The variables of a where expression.
const (
	whereTable = iota
	whereOp
	whereKey
	whereOld
	whereNew
	whereSlots
)

// maxWhere limits the expression's length, and maxWhereCost its cost per change.
const (
	maxWhere     = 4 << 10
	maxWhereCost = 10_000
)

func newFeedFilter(env *lang.Env, o *api.ChangesOptions) (*feedFilter, error) {
	f := &feedFilter{tables: o.Tables, topics: o.Topics, all: len(o.Tables)+len(o.Topics) == 0, shown: map[string]bool{}, followed: newFollowed()}
	if !o.Layout { // a mirror is a whole copy
		f.own = &ownRows{tables: map[uint32]*access.OwnRows{}}
	}
	if o.Where == "" {
		return f, nil
	}
	if len(o.Where) > maxWhere {
		return nil, &api.Problem{Code: "too_large", Detail: "where: the expression is too long"}
	}
	if mistakes := body.ReviewText(o.Where).Mistakes.List(); len(mistakes) > 0 {
		return nil, invalidWhere(mistakes[0].Detail, mistakes[0].Snippet)
	}
	env, err := env.At(lang.ApplicationsVersion) // for decimal(new.total); no log depends on a filter
	if err != nil {
		return nil, err
	}
	text, any := lang.Type{Kind: lang.KString}, lang.Type{Kind: lang.KJSON}
	scope := lang.NewScope(lang.TxNone).With(
		lang.Var{Name: "table", Type: text, Slot: whereTable}, lang.Var{Name: "op", Type: text, Slot: whereOp},
		lang.Var{Name: "key", Type: any, Slot: whereKey}, lang.Var{Name: "old", Type: any, Slot: whereOld}, lang.Var{Name: "new", Type: any, Slot: whereNew})
	x, problem := env.Compile(o.Where, scope.ForChanges(), &lang.Type{Kind: lang.KBool})
	if problem == nil {
		f.outline, problem = env.Outline(o.Where)
	}
	if problem != nil {
		return nil, invalidWhere(problem.Error(), problem.Snippet)
	}
	f.where = x
	f.frame = lang.Frame{Slots: make([]value.Value, whereSlots), Meter: &lang.Meter{}}
	return f, nil
}

func invalidWhere(detail, snippet string) *api.Problem {
	return &api.Problem{Code: "invalid", Detail: "where: " + detail, Errors: []program.PointerDetail{{Pointer: "?where", Detail: detail, Snippet: snippet}}}
}

// refresh updates the reader's access. It returns an *api.Problem if the reader is no longer known
// or may see less than before.
func (f *feedFilter) refresh(v *replica.View) error {
	now, rules := v.Now(), v.Rules
	if rules != nil && !rules.On() {
		rules = nil
	}
	if rules != nil {
		if err := v.Directory.Knows(v.Who, now); err != nil {
			return api.Unauthenticated(err.Error())
		}
	}
	if f.initialized && rules == f.rules && v.Compiled() == f.schema {
		return nil
	}
	if err := f.followRenames(v.Compiled()); err != nil {
		return err
	}
	f.rules, f.schema = rules, v.Compiled()
	f.sees = func(table string) bool { return rules == nil || rules.SeesAll(v.Who, now.UnixMilli(), table) }
	f.named = func(table string) bool { return rules == nil || rules.NamesTable(v.Who, table) }
	lacked := f.lacks()
	if err := f.refreshFiles(v.Who, now.UnixMilli()); err != nil {
		return err
	}
	hidden := func(topic string) bool {
		if topic == file.Topic || f.sees("") {
			return false
		}
		known := f.followed.topicNames[topic] || f.schema != nil && f.schema.Topic(topic) != nil
		return !known || !rules.MayTopic(v.Who, now.UnixMilli(), program.Use{Topic: topic, Right: program.TopicRead})
	}
	messages := f.all && f.sees("") || len(f.topics) > 0 && !slices.ContainsFunc(f.topics, hidden)
	if !f.initialized {
		if err := f.check(); err != nil {
			return err
		}
	}
	if err := f.show(v, messages); err != nil {
		return err
	}
	f.initialized = true
	f.unannounced = f.unannounced || f.lacks() != lacked
	return nil
}

// show updates what the feed shows. Losing access to an existing table or to messages is an error.
func (f *feedFilter) show(v *replica.View, messages bool) error {
	var lost []string
	var unfollowable error // about the first table whose condition needs more than its rows
	if f.rules == nil && f.own != nil {
		clear(f.own.tables)
	} else if f.own != nil {
		if err := f.own.checkRoles(v); err != nil {
			return err
		}
	}
	f.everything = f.sees("")
	f.seesDropped = f.rules == nil || f.rules.SeesDropped(v.Who)
	for _, name := range f.tableNames() {
		wanted := f.all || f.lists(f.table(name))
		sees := wanted && f.sees(name)
		if wanted && !sees && f.own != nil && (!f.shown[name] || f.own.tables[f.table(name).ID] != nil) {
			own := f.own.admit(v, f.table(name))
			if sees = own != nil && own.Sees != nil; own != nil && !sees && unfollowable == nil {
				unfollowable = &api.Problem{Code: access.Code, Detail: fmt.Sprintf("the condition of %s on %s has a lookup or uses %s, so its rows can come and go without a change: "+
					"use a live query (POST …/watch, or lockstep query --watch)", v.Who.Name, name, schema.RevisionField)}
			}
		}
		f.followed.tables[f.table(name).ID] = sees // a dropped table may be restored under another name
		switch {
		case sees && !f.shown[name]:
			f.shown[name], f.unannounced = true, f.unannounced || f.all
		case !sees && (f.shown[name] || wanted && !f.all):
			lost = append(lost, "every row of "+name)
		}
	}
	if unfollowable != nil && (!f.all || lost == nil && len(f.shown) == 0 && !messages) {
		return unfollowable
	}
	if !messages && (f.messages || len(f.topics) > 0) {
		lost = append(lost, "all that transactions emit")
	}
	if lost == nil && f.all && len(f.shown) == 0 && !messages {
		lost = append(lost, "every row of any table")
	}
	if lost != nil {
		return &api.Problem{Code: "forbidden", Detail: v.Who.Name + " may not read " + strings.Join(lost, ", nor ") + ", which this feed would show: it needs a role that allows it, or a feed of other tables (tables=)"}
	}
	f.unannounced = f.unannounced || f.all && (!f.initialized || messages != f.messages)
	if f.messages = messages; !f.everything {
		f.followTopics()
	}
	return nil
}

// tableNames returns the sorted names of the schema's tables.
func (f *feedFilter) tableNames() (names []string) {
	if f.schema != nil {
		for _, t := range f.schema.Tables {
			names = append(names, t.Name)
		}
	}
	slices.Sort(names)
	return names
}

// check rejects names that are not in the schema, because they would never match.
func (f *feedFilter) check() error {
	tables := prose.ItHas(orNone(f.tableNames()))
	for _, name := range f.tables {
		if f.table(name) == nil {
			detail := fmt.Sprintf("tables: the schema has no table %q%s", name, tables)
			return &api.Problem{Code: program.CodeUnknownTable, Detail: detail, Errors: []program.PointerDetail{{Pointer: "?tables", Detail: detail, Names: tables}}}
		}
	}
	for _, c := range f.outline.Compared {
		switch ops := []string{"insert", "update", "delete"}; {
		case c.Field == "table" && f.table(c.Text) == nil:
			return unknownInWhere(fmt.Sprintf("the schema has no table %q", c.Text), tables)
		case c.Field == "op" && !slices.Contains(ops, c.Text):
			return invalidWhere(fmt.Sprintf("op is never %q; it is %s", c.Text, strings.Join(ops, ", ")), "")
		}
	}
	var columns []string
	if f.schema != nil {
		for _, t := range f.schema.Tables {
			if len(f.tables) > 0 && !f.lists(t) {
				continue
			}
			for i := range t.Columns {
				columns = append(columns, t.Columns[i].Name)
			}
			for _, a := range t.RowType.Shape.Aliases {
				columns = append(columns, a.Name)
			}
		}
	}
	slices.Sort(columns)
	columns = slices.Compact(columns)
	for _, read := range f.outline.Reads {
		row, column, field := strings.Cut(read, ".")
		if field && (row == "old" || row == "new") && !slices.Contains(columns, column) {
			return unknownInWhere(fmt.Sprintf("%s: no table of this feed has a column %q", read, column), prose.ThereAre(orNone(columns)))
		}
	}
	return nil
}

func unknownInWhere(detail string, names *prose.Names) *api.Problem {
	p := invalidWhere(detail+names.String(), "")
	p.Errors[0].Names = names
	return p
}

func orNone(names []string) []string {
	if len(names) == 0 {
		return []string{"none yet"}
	}
	return names
}

// apply filters an event in place and reports whether anything is left. It returns a
// *api.Problem if the where expression fails.
func (f *feedFilter) apply(e *feed.Event) (bool, error) {
	if e.Notices != nil {
		e.Notices = f.notices(e.Notices)
		return e.Notices != nil, nil
	}
	if f.all && f.where == nil && f.rules == nil {
		return true, nil
	}
	if f.own != nil && f.schema != nil {
		if err := f.own.apply(e, f.schema.Version); err != nil {
			return false, err
		}
	}
	var failed error
	for i := 0; !f.seesDropped && i < len(e.Changes); i++ {
		e.Changes[i].HideDropped()
	}
	e.Changes = slices.DeleteFunc(e.Changes, func(c feed.RowChange) bool {
		wanted, fault := f.wants(&c)
		if remedy := f.remedy(fault); remedy != "" && failed == nil {
			failed = invalidWhere(fmt.Sprintf("%v, for the change of %s at revision %d: %s", fault, c.Table, e.Revision, remedy), "")
		}
		return !wanted
	})
	for i := range e.Changes {
		// A reader that only knows a table's old name gets that name.
		if c := &e.Changes[i]; c.RenamedFrom != "" && f.names(c.RenamedFrom) && !f.names(c.Table) {
			c.Table, c.RenamedFrom = c.RenamedFrom, ""
		}
	}
	e.Messages = slices.DeleteFunc(e.Messages, func(m feed.Message) bool { return !f.wantsMessage(&m) })
	return len(e.Changes)+len(e.Messages) > 0, failed
}

func (f *feedFilter) wants(c *feed.RowChange) (bool, *lang.Fault) {
	if !f.wantsTable(c.Table, c.Number) {
		return false, nil
	}
	if f.where == nil {
		return true, nil
	}
	s := f.frame.Slots
	s[whereTable], s[whereOp] = value.OfString(c.Table), value.OfString(c.Op())
	if c.RenamedFrom != "" && f.compares(c.RenamedFrom) && !f.compares(c.Table) {
		s[whereTable] = value.OfString(c.RenamedFrom)
	}
	s[whereKey], s[whereOld], s[whereNew] = forFilter(value.OfList(c.Key)), forFilter(c.Old), forFilter(c.New)
	*f.frame.Meter = lang.Meter{Limit: maxWhereCost}
	v, fault := f.where.Eval(&f.frame)
	return fault == nil && v.Kind() == value.Bool && v.Bool(), fault
}
