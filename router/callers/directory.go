package callers

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/engine/access"
)

// Directory has the cluster's tokens and roles.
type Directory struct {
	On bool // authentication is on; otherwise a request without a token may do everything
	// BindsTokens holds tokens to their roles even while authentication is off. It needs format 10.
	BindsTokens bool

	Tokens []Token // by name, then id
	Roles  []Role  // user-defined, by name

	SessionKeys, TaskKeys Keys

	// Restoring means that the cluster is being filled from a backup.
	Restoring bool

	byID     map[string]*Token
	tasks    []Token // by id
	reserved reservedGroups
}

// Role is a user-defined role. Its document is canonical JSON.
type Role struct {
	Name, Group string
	Document    string
	Version     uint64 // the revision of the catalog that wrote it
	// AppliedMillis says what its names mean: see access.Stamp. It is 0 before format 7.
	AppliedMillis int64
	// Interim is what groups store instead until the cluster has format 8: the role without its functions.
	// It is empty if there is no difference.
	Interim string
}

// Stored returns the role as the catalog and the groups store it.
func (r Role) Stored() string { return access.Stamp(r.Document, r.AppliedMillis) }

// NewDirectory sorts and indexes tokens and roles. Each group validates its own roles.
func NewDirectory(on bool, tokens []Token, roles []Role) *Directory {
	d := &Directory{On: on, Tokens: tokens, Roles: roles, byID: make(map[string]*Token, len(tokens))}
	slices.SortFunc(d.Tokens, func(a, b Token) int {
		return strings.Compare(a.Name+"\x00"+a.ID, b.Name+"\x00"+b.ID)
	})
	slices.SortFunc(d.Roles, func(a, b Role) int { return strings.Compare(a.Name, b.Name) })
	_, customMetrics := d.Role(Metrics)
	_, customConfigReader := d.Role(ConfigReader)
	var namesUsers []string
	for _, r := range d.Roles {
		if access.NamesUsers(r.Document) {
			namesUsers = append(namesUsers, r.Name)
		}
	}
	for i := range d.Tokens {
		d.Tokens[i].CustomMetrics, d.Tokens[i].namesUsers = customMetrics, namesUsers
		d.Tokens[i].builtinConfigReader = !customConfigReader
		d.byID[d.Tokens[i].ID] = &d.Tokens[i]
	}
	for i := range d.Roles {
		d.Roles[i].Group = access.GroupOf(d.Roles[i].Document)
	}
	return d
}

// Restricts reports whether a caller has only the rights of its roles.
func (d *Directory) Restricts(who access.Who) bool {
	mode := access.Table{On: d.On, BindsTokens: d.BindsTokens}
	return mode.Restricts(who)
}

// RestrictsToken is Restricts for a token, which is nil if a request has none.
func (d *Directory) RestrictsToken(t *Token) bool { return d.On || d.Restricts(t.Who()) }

// NeedsTables reports whether the groups' logs need their access tables, because they have somebody to restrict.
func (d *Directory) NeedsTables() bool {
	return d.On || d.BindsTokens && len(d.Tokens)+len(d.tasks) > 0
}

// Role finds a user-defined role.
func (d *Directory) Role(name string) (Role, bool) {
	i, ok := slices.BinarySearchFunc(d.Roles, name, func(r Role, name string) int { return strings.Compare(r.Name, name) })
	if !ok {
		return Role{}, false
	}
	return d.Roles[i], true
}

// Table returns a group's access table: the callers with roles in it, and those roles' documents.
func (d *Directory) Table(group string) access.Table {
	t := access.Table{On: d.On, BindsTokens: d.BindsTokens}
	used := map[string]bool{}
	add := func(token *Token) {
		c := access.Caller{ID: token.ID, Name: token.Name, ExpiresMillis: token.Expires}
		for _, g := range token.Grants {
			if !d.Covers(g, group) || slices.Contains(c.Roles, g.Role) {
				continue
			}
			if r, ok := d.Role(g.Role); ok {
				if !access.Covers(r.Group, group) {
					continue
				}
				used[r.Name] = true
			}
			c.Roles = append(c.Roles, g.Role)
		}
		if c.Roles != nil {
			t.Callers = append(t.Callers, c)
		}
	}
	for _, tokens := range [][]Token{d.Tokens, d.tasks} {
		for i := range tokens {
			add(&tokens[i])
		}
	}
	slices.SortFunc(t.Callers, func(a, b access.Caller) int { return strings.Compare(a.ID, b.ID) })
	t.Roles = d.documents(func(r Role) bool { return used[r.Name] })
	if len(d.SessionKeys) == 0 || d.Reserves(group) {
		return t
	}
	// A writer's session may have a role that no token has. Such roles are left out only if they
	// don't fit, because a table that is too large would hold up revocations.
	all := t
	all.Roles = d.documents(func(r Role) bool { return access.Covers(r.Group, group) })
	if len(all.Roles) > len(t.Roles) && len(all.Append(nil)) <= access.MaxTableBytes {
		return all
	}
	return t
}

// WithFunctions returns the directory as it is from format 8 on.
func (d *Directory) WithFunctions() *Directory {
	next := *d
	next.Roles = slices.Clone(d.Roles)
	for i := range next.Roles {
		next.Roles[i].Interim = ""
	}
	return &next
}

// documents returns the documents of the selected roles.
func (d *Directory) documents(selected func(Role) bool) (list []string) {
	for _, r := range d.Roles {
		if selected(r) {
			list = append(list, cmp.Or(r.Interim, r.Stored()))
		}
	}
	return list
}

// HasRole reports whether a token has a role for a group's data: a user-defined one, or a built-in
// one that may view the group.
func (d *Directory) HasRole(t *Token, group string) bool {
	if d.Reserves(group) { // the token may not be from this directory
		return t.May(Administer, "")
	}
	return t.May(View, group) || slices.ContainsFunc(t.Grants, func(g Grant) bool {
		r, ok := d.Role(g.Role)
		return ok && d.Covers(g, group) && access.Covers(r.Group, group)
	})
}

// MayChange reports whether a token has a role that permits more than reading a group's data.
func (d *Directory) MayChange(t *Token, group string) bool { return d.mayChange(t, group, false) }

// MayHold is MayChange, but the role of a user must also permit holds.
func (d *Directory) MayHold(t *Token, group string) bool {
	return d.mayChange(t, group, t.Session.User.Name != "")
}

func (d *Directory) mayChange(t *Token, group string, needsHolds bool) bool {
	return slices.ContainsFunc(t.Grants, func(g Grant) bool {
		if !d.Covers(g, group) {
			return false
		}
		custom, ok := d.Role(g.Role)
		if !ok {
			return g.Role == access.Writer || g.Role == access.Admin
		}
		r, _ := access.Parse([]byte(custom.Document))
		return r != nil && access.Covers(r.Group, group) && (r.Holds || !needsHolds) && len(r.Call)+len(r.Write)+len(r.Emit)+len(r.Append)+len(r.Consume) > 0
	})
}

// Right is a permission that is not about rows or procedures.
type Right int

// Each right up to Administer includes the ones before it.
const (
	View       Right = iota // to see the status of the cluster and its groups
	Work                    // to give back a task
	Operate                 // to keep nodes and groups running
	Administer              // everything else

	// Measure is to read /metrics. Operate includes it, View and Work don't.
	Measure
	// ReadConfig is to read roles and all consumers. Only Administer includes it.
	ReadConfig
)

// Metrics is the role for monitoring systems. It has only the right Measure, and grants nothing in
// a group. If an older version stored a user-defined role of this name, that role replaces it.
const Metrics = "metrics"

// ConfigReader is the role for jobs that compare a cluster with its files. It has the rights View and
// ReadConfig, and none to data. Like Metrics, it gives way to a user-defined role of its name.
const ConfigReader = "config-reader"

// Builtins returns the names of the cluster's built-in roles.
func (d *Directory) Builtins() []string {
	names := access.Builtins()
	for _, name := range []string{Metrics, ConfigReader} {
		if _, custom := d.Role(name); !custom {
			names = append(names, name)
		}
	}
	return names
}

// NoDocument says why a name has no user-defined role.
func NoDocument(role string) string {
	may, builtin := map[string]string{
		access.Reader:   "read all rows, messages and files of its groups, and see their status",
		access.Writer:   "do what a reader may, send any transaction, and write messages and files",
		access.Operator: "manage nodes and groups, but sees no rows or files",
		access.Admin:    "do everything",
		Metrics:         "only read /metrics",
		ConfigReader:    "read the configuration and the status, but sees no rows, messages or files",
	}[role]
	if !builtin {
		return "there is no role " + strconv.Quote(role)
	}
	return "the role " + role + " is built in, so it has no document to show, change or delete; it may " + may
}

// String returns the name of the role that grants the right.
func (r Right) String() string {
	return [...]string{access.Reader, access.Writer, access.Operator, access.Admin, Metrics, ConfigReader}[r]
}

func rightOf(role string) Right {
	switch role {
	case access.Reader:
		return View
	case access.Writer:
		return Work
	case access.Operator:
		return Operate
	case access.Admin:
		return Administer
	}
	return -1 // user-defined roles cover only rows and procedures
}

// May reports whether the caller has a right in a group, or in the cluster if group is empty. A
// caller that may view any group may view the cluster. A nil token has no rights.
func (t *Token) May(r Right, group string) bool {
	if t == nil {
		return false
	}
	return slices.ContainsFunc(t.Grants, func(g Grant) bool {
		inside := t.reserved.covers(g, group)
		if group == "" {
			inside = g.Group == access.All || r == View
		}
		if g.Role == ConfigReader && t.builtinConfigReader {
			return inside && (r == View || r == ReadConfig)
		}
		if r == ReadConfig {
			return inside && g.Role == access.Admin
		}
		if r == Measure {
			return inside && (g.Role == Metrics && !t.CustomMetrics || rightOf(g.Role) >= Operate)
		}
		return inside && rightOf(g.Role) >= r
	})
}

// Admins returns the names of the cluster's admins whose tokens have not expired.
func (d *Directory) Admins(now time.Time) (names []string) {
	for i := range d.Tokens {
		if t := &d.Tokens[i]; t.May(Administer, "") && !t.Expired(now) && !slices.Contains(names, t.Name) {
			names = append(names, t.Name)
		}
	}
	return names
}
