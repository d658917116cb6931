package router

import (
	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/router/api"
)

// SQLRights is a View that notices when the rights behind its RowFilter end. They can end with a change
// of the roles, or of a row that a role's condition has looked up.
//
// A View without these methods serves SQL transactions and long reads only to callers whom no condition restricts.
type SQLRights interface {
	// AccessPrint identifies the access table by which RowFilter hides rows. The log compares it with its own.
	AccessPrint() uint64
	// CertifyLookups adds all following lookups to the reads of a SQL transaction.
	CertifyLookups(*engine.Draft)
	// CheckLookups fails if a row that was looked up differs in a later view.
	CheckLookups(later View) error
}

// unconditionalRights are those of a caller who has the whole group, so that nothing is looked up.
type unconditionalRights struct{}

func (unconditionalRights) AccessPrint() uint64          { return 0 }
func (unconditionalRights) CertifyLookups(*engine.Draft) {}
func (unconditionalRights) CheckLookups(View) error      { return nil }

// rights returns the checks of the statement's view. If the view has none, the caller needs a built-in role,
// because those have no conditions.
func (st *statement) rights(builtinRole string) (SQLRights, error) {
	if rights, ok := st.view.(SQLRights); ok {
		return rights, nil
	}
	caller := st.rq.viewer()
	if !caller.restricted() || caller.hasBuiltinRole(builtinRole, st.group.name) {
		return unconditionalRights{}, nil
	}
	return nil, &api.Problem{Code: "forbidden", Detail: "this server can't check the conditions of the caller's roles in SQL: " +
		"use a token with the role " + builtinRole + ", or let the server's views implement router.SQLRights"}
}

// draft begins a SQL transaction that commits only if its caller's rights still hold in the log.
func (st *statement) draft(o engine.DraftOptions) (*engine.Draft, error) {
	rights, err := st.rights(access.Writer)
	if err != nil {
		return nil, err
	}
	o.Access = rights.AccessPrint()
	d := st.view.Unguarded().Draft(o)
	rights.CertifyLookups(d)
	return d, nil
}

// checkRights fails if the statement may show rows that its caller can no longer read.
func (st *statement) checkRights() error {
	now, err := st.group.View(st.rq.Caller.Who())
	if err != nil {
		return ReadFailed(err)
	}
	defer now.Close()
	for _, table := range st.tables {
		filter, err := now.RowFilter(table)
		if err != nil {
			return err
		}
		if filter != nil && now.Roles() != st.view.Roles() {
			detail := "the caller's roles changed while the statement read " + table + ": run it again"
			return &api.Problem{Code: "forbidden", Detail: detail}
		}
	}
	rights, err := st.rights(access.Reader)
	if err != nil {
		return err
	}
	return rights.CheckLookups(now)
}
