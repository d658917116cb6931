package schema

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/schema/tree"
)

// basis returns a digest of the functions on which the result of a check depends. It is empty if
// there are none, as in all languages before lang.ApplicationsVersion.
func basis(k *Check) string {
	uses := k.Expr.Basis()
	if uses == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(uses))
	return string(sum[:])
}

// basisOfAll is like basis for the formulas of a table. It follows those of its checks.
func basisOfAll(formulas []*Formula) string {
	h := sha256.New()
	for _, f := range formulas {
		h.Write([]byte(f.expr.Basis() + "\x00"))
	}
	return string(h.Sum(nil))
}

// keepsFormulas returns an error if the stored results of a dropped table's formulas may be out of date.
func (s *Schema) keepsFormulas(d *Dropped, definition *tree.Node) error {
	if len(d.bases) <= len(itemsOf(definition, "checks")) {
		return nil
	}
	if t := compileTable(d.Table.Name, tree.Root(definition, new(tree.Problems)), s.Env); t != nil {
		formulas := t.formulas()
		zoned := slices.ContainsFunc(formulas, func(f *Formula) bool { return f.expr.UsesZones() })
		if basisOfAll(formulas) == d.bases[len(d.bases)-1] && (!zoned || (&Document{zones: d.zones}).sameZones(s.Doc)) {
			return nil
		}
		if s.Language >= lang.TenantsVersion && slices.ContainsFunc(formulas, (*Formula).folds) {
			return errors.New("its computed columns or partial indexes were made with other functions or time zones, or with the fold of language 8; " +
				`first apply a schema that has those again, or switch back for the restore with "lockstep schema apply GROUP FILE --language 8"`)
		}
	}
	return errors.New("its computed columns or partial indexes were made with other functions or time zones; first apply a schema that has those again")
}

// noteUses records what the checks of a dropped table were verified with. It records nothing if
// they use no functions and no declared zones.
func (d *Dropped) noteUses(s *Schema, t *Table) {
	for _, k := range t.Checks {
		d.bases = append(d.bases, basis(k))
		if k.Expr.UsesZones() {
			d.zones = s.Doc.zones
		}
	}
	if formulas := t.formulas(); formulas != nil {
		d.bases = append(d.bases, basisOfAll(formulas))
		if slices.ContainsFunc(formulas, func(f *Formula) bool { return f.expr.UsesZones() }) {
			d.zones = s.Doc.zones
		}
	}
	if len(d.zones) == 0 && strings.Join(d.bases, "") == "" {
		d.bases = nil
	}
}

// fitUses adapts the definition of a drop to the functions and zones that s has now. Errors are
// meant for the user.
func (s *Schema) fitUses(d *Dropped, definition *tree.Node) error {
	if s.Language < lang.ApplicationsVersion && d.bases == nil {
		return nil
	}
	if d.Column != "" && definition.Get("computed") != nil {
		return errors.New("the values of a computed column may be out of date; apply a schema that has it, which computes them again")
	}
	if d.Column != "" {
		return s.keepsDefault(d.Column, definition)
	}
	if err := s.keepsFormulas(d, definition); err != nil {
		return err
	}
	columns := definition.Get("columns")
	for i, name := range columns.Keys {
		if err := s.keepsDefault(name, columns.Items[i]); err != nil {
			return err
		}
	}
	s.dropUnverifiedChecks(d, definition)
	return nil
}

// keepsDefault returns an error if the default of a column no longer compiles.
func (s *Schema) keepsDefault(name string, column *tree.Node) error {
	var ps tree.Problems
	if compileColumn(name, tree.Root(column, &ps), s.Env, lang.NewScope(lang.TxFull)); ps.None() {
		return nil
	}
	return fmt.Errorf("the default of %s no longer compiles (%s); first apply a schema with the functions and time zones that it uses", name, ps.List()[0].Detail)
}

// dropUnverifiedChecks removes the checks that no longer compile, or that a schema change would
// verify again. A restore doesn't look at rows.
func (s *Schema) dropUnverifiedChecks(d *Dropped, definition *tree.Node) {
	checks := definition.Get("checks")
	if checks == nil {
		return
	}
	all, kept := checks.Items, []*tree.Node(nil)
	checks.Items = nil
	t := compileTable(d.Table.Name, tree.Root(definition, new(tree.Problems)), s.Env)
	if t == nil {
		return // loading the restored schema says why
	}
	sameRules := (&Document{zones: d.zones}).keepsZones(s.Doc)
	for i, check := range all {
		var ps tree.Problems
		was := ""
		if i < len(d.bases) {
			was = d.bases[i]
		}
		if k := compileCheck(t, tree.Root(check, &ps), s.Env); ps.None() && basis(k) == was && (sameRules || !k.Expr.UsesZones()) {
			kept = append(kept, check)
		}
	}
	checks.Items = kept
}

// LosesChecks reports whether a table has fewer checks in the schema that restores it.
func (d *Dropped) LosesChecks(restored *Schema) bool {
	definition, _ := tree.Parse([]byte(d.definition), DocumentLimits())
	checks := member(definition, "checks")
	return checks != nil && len(checks.Items) > len(restored.TableByID(d.Table.ID).Checks)
}

// Suits reports whether the schema has the functions and time zones that a restore of a drop needs.
// No schema suits a computed column.
func (s *Schema) Suits(d *Dropped) bool {
	definition, problems := tree.Parse([]byte(d.definition), DocumentLimits())
	if problems != nil {
		return false
	}
	definition.KeepDigits()
	d.dropReferences(definition)
	return s.fitUses(d, definition) == nil
}

// WasComputed reports whether the drop is a computed column.
func (d *Dropped) WasComputed() bool {
	definition, _ := tree.Parse([]byte(d.definition), DocumentLimits())
	return d.Column != "" && member(definition, "computed") != nil
}
