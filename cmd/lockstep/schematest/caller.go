package schematest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"path/filepath"
	"slices"

	"go.yaml.in/yaml/v3"

	"lockstep/cmd/lockstep/testfile"
	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/value"
)

// identity is a caller and its roles in the group.
type identity struct {
	name  string
	roles []string
	user  access.User
	role  *access.Role // whose rights apply; nil: all is permitted
}

// callerToken is the token id of every caller.
const callerToken = "test"

// caller reads a name, or an object.
func (r *reader) caller(n *yaml.Node) (w identity) {
	if testfile.Follow(n).Kind != yaml.MappingNode {
		w.name = r.Text(n, "caller")
	} else {
		fields := r.Fields(n, "caller", "name", "roles", "user", "claims", "role")
		if name := fields["name"]; name != nil {
			w.name = r.Text(name, "name")
		}
		if roles := fields["roles"]; roles != nil {
			for _, role := range r.List(roles, "roles") {
				w.roles = append(w.roles, r.Text(role, "a role"))
			}
		}
		r.rights(&w, n, fields)
	}
	if !access.IsName(w.name) || slices.ContainsFunc(w.roles, func(role string) bool { return !access.IsName(role) }) || len(w.roles) > access.MaxCallerRoles {
		r.Fail(n, "caller must be a name, or {name: alice, roles: [teller]}, or {user: ann, role: member.yaml}")
	}
	return w
}

// rights reads a caller's user and the file of its role.
func (r *reader) rights(w *identity, n *yaml.Node, fields map[string]*yaml.Node) {
	if file := fields["role"]; file != nil {
		name := r.Text(file, "role")
		if src, err := testfile.Read(r.Resolve(name)); err != nil && filepath.Ext(name) == "" {
			r.Fail(file, "role names a file: write role: %s.yaml", name)
		} else if err != nil {
			r.Fail(file, "reading the role: %v", err)
		} else if role, problems := access.Parse(src); problems != nil {
			r.Fail(file, "the role is wrong: %s", problems[0])
		} else if w.roles != nil {
			r.Fail(file, "give role or roles, not both")
		} else {
			w.role, w.roles, w.name = role, []string{role.Name}, cmp.Or(w.name, "app")
		}
	}
	var claims []byte
	if given := fields["claims"]; given != nil {
		claims = r.AppendJSON(nil, given)
	}
	switch user := fields["user"]; {
	case user != nil:
		var err error
		if w.user, err = access.NewUser(r.Text(user, "user"), claims); err != nil {
			r.Fail(n, "%v", err)
		}
		if fields["role"] == nil && (len(w.roles) != 1 || !access.Includes(w.roles[0], access.Writer)) {
			r.Fail(n, "a user needs role: FILE, or roles: [writer] for all rights, because roles restricts nothing")
		}
		if w.name = cmp.Or(w.name, "app"); !access.MayNameUsers(w.name) {
			r.Fail(n, "with a user, the name may have at most %d characters", access.MaxIssuerBytes)
		}
	case claims != nil:
		r.Fail(n, "claims belong to a user: name one")
	}
}

func (w identity) who() access.Who {
	if w.user.Name == "" || len(w.roles) == 0 {
		return access.Who{Name: w.name, Token: callerToken}
	}
	s := access.Session{Role: w.roles[0], ExpiresMillis: math.MaxInt64 / 2, User: w.user}
	return access.Who{Name: access.UserCaller(w.name, w.user.Name), Token: s.TokenID(callerToken)}
}

// table returns an access table with only this caller. It fails if the caller's role doesn't fit a schema.
func (w identity) table(c *program.Compiled) (*access.Table, error) {
	t := &access.Table{Callers: []access.Caller{{ID: callerToken, Name: w.name, Roles: w.roles}}}
	if w.role == nil {
		return t, nil
	}
	if problems := w.role.Check(c, c.Env()); problems != nil {
		return nil, fmt.Errorf("the role %s doesn't fit the schema: %s", w.role.Name, problems[0])
	}
	if problems := w.role.Refusals(c); problems != nil {
		return nil, fmt.Errorf("a node would refuse the role %s: %s", w.role.Name, problems[0])
	}
	if w.user.Name != "" && !w.role.Users { // only a writer can issue such a session
		t.Callers[0].Roles = []string{access.Writer}
	}
	document, err := json.Marshal(w.role)
	t.On, t.Roles = true, []string{access.Stamp(string(document), math.MaxInt64)}
	return t, err
}

// introduce puts a caller and its roles into the group's access table.
func (r *replica) introduce(by identity) error {
	t, err := by.table(r.machine.Compiled())
	if err == nil {
		r.known++
		_, err = r.order(entry.Encode(&entry.Access{Origin: r.origin(), TimeMillis: r.stamp.millis, Version: r.known, Table: t.Append(nil)}))
	}
	return err
}

// guard lets a view show only what the caller's role permits a query, and names the caller in its options.
func (w identity) guard(v *engine.View, p *program.Program, params value.Value, o *engine.QueryOptions) (*program.Abort, error) {
	t, err := w.table(v.Compiled())
	if err != nil {
		return nil, err
	}
	o.Caller = w.who().Value(t.HeldRoles(w.who()))
	rq := access.Request{Who: w.who(), Program: p, Inline: p.Name == "", Params: params, Meter: &lang.Meter{Limit: program.CostLimit}, Lookups: &access.Lookups{Rows: v}}
	pass, refusal := access.NewJudge(t, v.Compiled(), v.Compiled().Env(), true).WithUpkeep(true).Admit(&rq)
	if refusal == nil {
		v.Guard(pass.Over)
	}
	return refusal, rq.Lookups.Err()
}
