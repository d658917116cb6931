package schema

import (
	"slices"

	"lockstep/engine/lang"
)

// fold warns of the stored results of fold that a switch of the language can't compute again. old is nil at first.
func (p *Plan) fold(old, next *Schema) {
	p.earlierFold(next)
	if old == nil || lang.FoldsAlike(old.Language, next.Language) {
		return
	}
	top := next.Doc.Cursor(nil)
	users := slices.Concat(top.Field("procedures").Entries(), top.Field("schedules").Entries())
	for _, t := range top.Field("tables").Entries() {
		for _, col := range t.Value.Field("columns").Entries() {
			if !col.Value.Field("computed").Here() {
				users = append(users, col)
			}
		}
	}
	folding := next.Env.Folding()
	for _, user := range users {
		if next.calls(user.Value.Node, folding) {
			p.Risk(OnColumn, user.Value.Path.String(), "it uses fold, whose results change for decomposed text; "+
				"if it has stored any in a column that isn't computed, fold those values again")
		}
	}
}

// ProcedureFolds reports whether a procedure calls fold, itself or through functions of the schema.
func (s *Schema) ProcedureFolds(name string) bool {
	return s.calls(s.Doc.Cursor(nil).Field("procedures").Field(name).Node, s.Env.Folding())
}

// earlierFold warns of the tables that rely on the fold of lang.UpkeepVersion.
func (p *Plan) earlierFold(s *Schema) {
	if s.Language >= lang.TenantsVersion {
		return
	}
	for _, t := range s.Tables {
		inChecks := slices.ContainsFunc(t.Checks, func(k *Check) bool { return k.Expr.Folds() })
		if inChecks || slices.ContainsFunc(t.formulas(), (*Formula).folds) {
			p.Warn("tables."+t.Name, "fold tells composed from decomposed text in some scripts, such as Korean; "+
				`language 9 treats them alike: "lockstep schema upgrade"`)
		}
	}
}
