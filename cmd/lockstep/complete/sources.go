package complete

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/contexts"
	"lockstep/router/client"
	"lockstep/router/columntype"
)

// source lists the names for a placeholder. It has no error: a shell could not show it.
type source struct {
	names func(context.Context, request) []string
	list  bool // the value is several names with commas
	local bool // it needs no cluster
}

func sourceOf(placeholder string) (source, bool) {
	switch placeholder {
	case "GROUP", "GROUP[@REVISION]", "TO_GROUP", "SOURCE":
		return source{names: groups}, true
	case "GROUP@REVISION":
		return source{names: followedBy("@", groups)}, true
	case "PROCEDURE":
		return source{names: procedures}, true
	case "NAME=TEXT": // it also offers NAME:=JSON
		return source{names: params}, true
	case "TABLE", "TABLES":
		return source{names: tables, list: placeholder == "TABLES"}, true
	case "TABLE[.COLUMN]":
		return source{names: drops}, true
	case "TOPIC", "TOPICS":
		return source{names: topics, list: placeholder == "TOPICS"}, true
	case "CONSUMER":
		return source{names: consumers}, true
	case "NODE", "NODES":
		return source{names: nodes, list: placeholder == "NODES"}, true
	case "NODE=STATUS":
		return source{names: followedBy("=", nodes)}, true
	case "TASK":
		return source{names: tasks}, true
	case "MIRROR":
		return source{names: mirrors}, true
	case "POLICY":
		return source{names: policies}, true
	case "ROLE", "ROLES":
		return source{names: roles, list: placeholder == "ROLES"}, true
	case "ROLE[@GROUP]":
		return source{names: grants, list: true}, true
	case "CALLER":
		return source{names: callers}, true
	case "SCHEDULE":
		return source{names: schedules}, true
	case "SITE":
		return source{names: sites}, true
	case "CONTEXT":
		return source{names: contextNames, local: true}, true
	}
	return source{}, false
}

// given returns the argument for one of these placeholders, or "".
func (r request) given(placeholders ...string) string {
	return argument(formsOf(r.cmd), r.args, placeholders...)
}

// group returns the group that the command line names, or "".
func (r request) group() string {
	name := cmp.Or(r.in, r.given("GROUP", "SOURCE"))
	if f := r.cmd.Flag("group"); name == "" && f != nil {
		return f.Value.String()
	}
	return name
}

func each[T any](items []T, name func(T) string) (names []string) {
	for _, item := range items {
		names = append(names, name(item))
	}
	return names
}

// named returns the names in a list of an answer. Its items are names, or objects with a name.
func named(doc json.RawMessage, list, field string) (names []string) {
	var answer map[string]json.RawMessage
	var items []any
	if json.Unmarshal(doc, &answer) != nil || json.Unmarshal(answer[list], &items) != nil {
		return nil
	}
	for _, item := range items {
		if object, ok := item.(map[string]any); ok {
			item = object[field]
		}
		if name, ok := item.(string); ok {
			names = append(names, name)
		}
	}
	return names
}

func groups(ctx context.Context, r request) []string {
	doc, _ := r.client.Groups(ctx)
	return named(doc, "groups", "name")
}

func nodes(ctx context.Context, r request) []string {
	status, err := r.client.Status(ctx) // it needs no majority, and nodes matter most without one
	if err != nil {
		return nil
	}
	return each(status.Nodes, func(n client.NodeStatus) string { return n.Name })
}

// followedBy adds a sign to each name, after which the user goes on typing.
func followedBy(sign string, names func(context.Context, request) []string) func(context.Context, request) []string {
	return func(ctx context.Context, r request) []string {
		return each(names(ctx, r), func(name string) string { return name + sign })
	}
}

func tasks(ctx context.Context, r request) []string {
	list, _, _ := r.client.Tasks(ctx, r.group())
	return each(list, func(t client.Task) string { return t.Task })
}

func mirrors(ctx context.Context, r request) []string {
	status, err := r.client.Status(ctx)
	if err != nil {
		return nil
	}
	return named(status.Raw, "mirrors", "mirror")
}

func policies(ctx context.Context, r request) []string {
	list, _, _ := r.client.Policies(ctx)
	return each(list, func(p client.Policy) string { return p.Policy })
}

func roles(ctx context.Context, r request) []string {
	doc, _ := r.client.Roles(ctx)
	if r.cmd.Parent().Name() == "role" { // its commands handle only defined roles
		return named(doc, "roles", "role")
	}
	return append(named(doc, "builtin", ""), named(doc, "roles", "role")...)
}

// grants offers roles, and groups after the @.
func grants(ctx context.Context, r request) []string {
	role, _, narrowed := strings.Cut(r.typed, "@")
	if !narrowed {
		return roles(ctx, r)
	}
	return each(groups(ctx, r), func(group string) string { return role + "@" + group })
}

func callers(ctx context.Context, r request) []string {
	doc, _ := r.client.CallerTokens(ctx)
	return named(doc, "tokens", "name")
}

func sites(ctx context.Context, r request) []string {
	doc, _ := r.client.Sites(ctx)
	return named(doc, "sites", "name")
}

func schedules(ctx context.Context, r request) []string {
	info, _ := r.client.Timers(r.group()).Info(ctx)
	return each(info.Schedules, func(s client.ScheduleInfo) string { return s.Name })
}

func contextNames(context.Context, request) []string {
	f, err := contexts.Load()
	if err != nil {
		return nil
	}
	return f.Names()
}

// tables doesn't use the schema, which a caller with a narrow role may not read.
func tables(ctx context.Context, r request) []string {
	if r.group() == "" {
		return nil
	}
	return slices.Sorted(maps.Keys(cli.ColumnOrder(ctx, r.client, r.group(), client.ReadOptions{})))
}

func drops(ctx context.Context, r request) []string {
	list, _ := r.client.Drops(ctx, r.group())
	return each(list, func(d client.Drop) string { return d.Name })
}

func (r request) topics(ctx context.Context) []client.TopicInfo {
	if r.group() == "" {
		return nil
	}
	list, _ := r.client.Topics(ctx, r.group())
	return list.Topics
}

func topics(ctx context.Context, r request) []string {
	return each(r.topics(ctx), func(t client.TopicInfo) string { return t.Name })
}

func consumers(ctx context.Context, r request) []string {
	for _, t := range r.topics(ctx) {
		if t.Name == r.given("TOPIC") {
			return each(t.Consumers, func(c client.ConsumerInfo) string { return c.Name })
		}
	}
	return nil
}

// signature is what the server derives from a procedure.
type signature struct {
	Params    map[string]string `json:"params"`
	ReadsOnly bool              `json:"reads_only"`
	Private   bool              `json:"private"`
}

// schema returns the group's schema in its written order, and its procedures.
func (r request) schema(ctx context.Context) (json.RawMessage, map[string]signature) {
	var typed struct {
		Derived struct {
			Procedures map[string]signature `json:"procedures"`
		} `json:"derived"`
	}
	s, err := r.client.SchemaAsWritten(ctx, r.group(), true)
	if err != nil || json.Unmarshal(s.Document, &typed) != nil {
		return nil, nil
	}
	return s.Document, typed.Derived.Procedures
}

func procedures(ctx context.Context, r request) []string {
	doc, all := r.schema(ctx)
	return slices.DeleteFunc(cli.Keys(doc, "procedures"), func(name string) bool {
		return all[name].Private || r.cmd.Name() == "query" && !all[name].ReadsOnly
	})
}

// typeName matches the start of a type. An object or a list has none.
var typeName = regexp.MustCompile(`^[a-z]+`)

// params offers the params that are still missing, each with = or := as its type needs.
func params(ctx context.Context, r request) (offers []string) {
	procedure := r.given("PROCEDURE")
	if procedure == "" {
		return nil
	}
	doc, all := r.schema(ctx)
	types := all[procedure].Params
	for _, written := range cli.Keys(doc, "procedures", procedure, "params") {
		name := strings.TrimSuffix(written, "?") // it is optional
		if slices.ContainsFunc(r.args, func(arg string) bool { return strings.HasPrefix(arg, name+"=") || strings.HasPrefix(arg, name+":=") }) {
			continue
		}
		switch kind := typeName.FindString(cmp.Or(types[written], types[name])); {
		case columntype.Of(kind).Quoted:
			offers = append(offers, name+"=\t"+kind)
		case kind == "":
			offers = append(offers, name+":=\tJSON")
		default:
			offers = append(offers, name+":=\t"+kind)
		}
	}
	return offers
}
