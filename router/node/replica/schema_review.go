package replica

import (
	"cmp"
	"fmt"

	"lockstep/engine/access"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/router/api"
	"lockstep/router/callers"
	"lockstep/router/node/catalog"
)

// review refuses the mistakes that a document adds to the present schema, and warns of those that it keeps.
// present is nil at first, and next is nil if nothing changes. A switch to lang.SafetyVersion keeps none.
func (c *Replica) review(present, next *program.Compiled, put *api.SchemaPut) (warnings []string, err error) {
	next = cmp.Or(next, present)
	if next == nil || c.Group == catalog.SystemGroup {
		return nil, nil
	}
	added, kept := program.NewMistakes(present, next)
	if present != nil && present.Language < lang.SafetyVersion && next.Language >= lang.SafetyVersion {
		return nil, c.refuseSwitch(next, added, put)
	}
	if added != nil {
		return nil, c.invalidSchema(added)
	}
	return warningsOfKept(kept), nil
}

func warningsOfKept(kept []schema.Problem) (warnings []string) {
	for _, p := range kept {
		warnings = append(warnings, p.String()+"; the stored schema has this already, and new text is refused with it")
	}
	return warnings
}

// refuseSwitch returns the error for a switch to lang.SafetyVersion that lacks edits of the schema or of a role, or nil.
func (c *Replica) refuseSwitch(next *program.Compiled, edits []schema.Problem, put *api.SchemaPut) error {
	edits = next.Doc.Locate(edits)
	var ofRoles []schema.Problem
	for _, stored := range c.set.Hooks.Directory().Roles {
		for _, text := range editsOfRole(stored, c.Group, next) {
			ofRoles = append(ofRoles, schema.Problem{Detail: text})
		}
	}
	if ofRoles != nil && put.HideRoles {
		ofRoles = []schema.Problem{{Detail: "a role needs an edit, which lockstep status shows to an admin"}}
	}
	edits = append(edits, ofRoles[:min(len(ofRoles), shownDependants)]...)
	if len(edits) == 0 {
		return nil
	}
	refusal := program.RefuseSchema(edits)
	return &api.Problem{Code: program.CodeInvalid, Group: c.Group, Errors: refusal.Errors, Detail: fmt.Sprintf(
		`language %d needs edits: %s. Apply edited roles first; "lockstep schema apply %s FILE --language %[1]d" switches with an edited schema`,
		next.Language, refusal.Detail, c.Group)}
}

// editsOfRole says how a stored role breaks the rules for new ones in a group, each time with the edit.
func editsOfRole(stored callers.Role, group string, s *program.Compiled) (edits []string) {
	if !access.Covers(stored.Group, group) {
		return nil
	}
	r, _ := access.ParseStored(lang.NewestVersion, stored.Stored())
	if r == nil {
		return nil // it permits nothing, and is reported as broken
	}
	title := "the role " + stored.Name
	for _, p := range r.Review("").Mistakes.List() {
		edits = append(edits, p.Pointer+" of "+title+": "+p.Detail)
	}
	for _, b := range r.Breaches(s) {
		edits = append(edits, b.Text(title))
	}
	return edits
}

// switchesInOneStep reports whether a request for a language is an ordinary change that has the switch as
// one more effect. That lets it bring the edits that lang.SafetyVersion needs, and lets it be a dry run.
func switchesInOneStep(put *api.SchemaPut, doc *schema.Document, present *program.Compiled) bool {
	if put.Language < lang.SafetyVersion || present == nil {
		return false
	}
	return put.DryRun || string(doc.Canonical()) != string(present.Doc.Canonical())
}
