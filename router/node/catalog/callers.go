package catalog

import (
	"time"

	"lockstep/engine/value"
	"lockstep/router/callers"
)

// callersCounter tells whether who asks has to be known: 1, or 0; without a row it never
// was.
const callersCounter = "callers_required"

// callersRead is what is read of callers and roles, and then the directory made of it.
type callersRead struct {
	on        bool
	tokens    []callers.Token
	roles     []callers.Role
	directory *callers.Directory
}

func (r *callersRead) settle() { r.directory = callers.NewDirectory(r.on, r.tokens, r.roles) }

// Directory is who may do what in the cluster, as this revision of the catalog has it.
func (c *Catalog) Directory() *callers.Directory {
	if c.callers.directory == nil { // nothing was read yet
		return callers.NewDirectory(false, nil, nil)
	}
	return c.callers.directory
}

// SetDirectory sets the callers of a catalog that was not read from the system group.
func (c *Catalog) SetDirectory(d *callers.Directory) { c.callers.directory = d }

func (c *Catalog) addCaller(row value.Value) error {
	t := callers.Token{
		ID: Text(row, "id"), Name: Text(row, "name"), Hash: Text(row, "hash"), Expires: Number(row, "expires"), Limits: limitsOf(row),
		Made: time.Unix(Field(row, "made").Seconds(), 0).UTC(),
	}
	if list := Field(row, "grants"); list.Kind() == value.List {
		for i := range list.Len() {
			if g, err := callers.ParseGrant(list.At(i).Str()); err == nil { // what a later program wrote allows nothing
				t.Grants = append(t.Grants, g)
			}
		}
	}
	c.callers.tokens = append(c.callers.tokens, t)
	return nil
}

func (c *Catalog) addRole(row value.Value) error {
	c.callers.roles = append(c.callers.roles, callers.Role{Name: Text(row, "name"), Document: Text(row, "document"), Version: uint64(Number(row, "version"))})
	return nil
}

func limitsOf(row value.Value) callers.Limits {
	others := Field(row, "limits")
	of := func(name string) int {
		if others.Kind() == value.Map {
			for i, key := range others.Keys() {
				if key.Str() == name && others.At(i).Kind() == value.Int {
					return int(others.At(i).Int())
				}
			}
		}
		return 0
	}
	return callers.Limits{
		Rate: int(Number(row, "rate")), Concurrency: of(callers.LimitConcurrency), MaxBytes: of(callers.LimitBytes), Cost: of(callers.LimitCost),
	}
}
