package salvage

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"lockstep/engine/partition"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/txlog/loglimit"
)

// redoneAction is the audit log's name for a lost revocation that takes effect.
const redoneAction = "lost revocation"

// comparison is the result of revokeAgain. It holds until last or incarnation changes.
type comparison struct {
	parting
	last        uint64   // the former catalog's revision
	incarnation uint64   // of the present catalog
	notes       []string // what was revoked again, or must be checked; the status warns of these
	actions     []string // what only the former audit log has
}

// awaitsComparison reports whether the copy is a former catalog whose revocations may not be in effect yet.
func (h *heldCopy) awaitsComparison() bool {
	found := h.found.Load()
	isReadableCatalog := h.Group == catalog.SystemGroup && h.hasData() && found.broken == ""
	done := h.compared.Load()
	isCompared := done != nil && done.last == found.last
	return isReadableCatalog && !isCompared
}

func (s *Salvager) stillComparing() error {
	return problem("starting", "node %s is still searching its former catalog for lost revocations: try again", s.Self.Config.Name)
}

// compareCatalogs makes the revocations in the former catalogs of one id take effect. It does so again after
// each start, and after another recovery of the catalog. It must be repeated unless it is complete.
func (s *Salvager) compareCatalogs(ctx context.Context, latest *heldCopy) (complete bool) {
	complete = true
	for _, h := range latest.all {
		done := h.compared.Load()
		recoveredSince := done != nil && done.incarnation != s.Catalog.Current().Incarnation
		if !h.awaitsComparison() && !recoveredSince {
			continue
		}
		result, err := s.revokeAgain(ctx, h)
		if err != nil {
			s.Self.Log.Info("a former catalog is not searched for lost revocations yet; retrying", "reason", err)
			complete = false
			continue
		}
		h.compared.Store(result)
	}
	return complete
}

// revokeAgain compares a former catalog with the present one, and repeats the revocations that were lost.
func (s *Salvager) revokeAgain(ctx context.Context, h *heldCopy) (*comparison, error) {
	if err := s.Catalog.CatchUp(ctx); err != nil {
		return nil, err
	}
	var former *rights
	var unreadable error
	err := s.read(ctx, h, func(part *partition.Partition) error {
		former, unreadable = readRights(part)
		return nil
	})
	basis := s.Catalog.Current()
	done := &comparison{last: h.found.Load().last, incarnation: basis.Incarnation}
	if unreadable != nil {
		// Nothing of it counts as kept, so the copy stays until it is discarded.
		done.notes = []string{"the former catalog's rights can't be read (" + oneLine(unreadable) + "): check tokens and roles yourself"}
		return done, nil
	}
	if err != nil {
		return nil, err
	}
	present, err := s.presentRights(basis)
	if err != nil {
		return nil, err
	}

	done.parting = partingOf(former, present, h.Differed)
	done.actions = lostActions(former, present, done.parting)
	done.notes = present.redone[h.ID()]
	if done.isUnknown {
		done.notes = append(done.notes, "the former catalog's history can't be compared with the present one's, so revocations may be missing, or too many: "+
			"check tokens and roles yourself")
	}
	lost, overruled := lostRevocations(former, present, done.parting)
	if err := s.remember(ctx, basis, present, overruled); err != nil {
		return nil, err
	}
	for _, r := range lost {
		if r.steps != nil {
			if err := s.revoke(ctx, basis, r, h.ID()); err != nil {
				return nil, fmt.Errorf("%s: %w", r.what, err)
			}
		}
		done.notes = append(done.notes, r.what)
	}
	return done, nil
}

// presentRights reads this node's replica of the catalog, which must have all that basis has.
func (s *Salvager) presentRights(basis *catalog.Catalog) (*rights, error) {
	present, err := readRights(s.Replicas.Get(catalog.SystemGroup).State)
	if err != nil {
		return nil, err
	}
	if present.Revision < basis.Revision || present.Incarnation != basis.Incarnation {
		return nil, errors.New("this node's copy of the catalog is being replaced")
	}
	return present, nil
}

// remember copies the decisions that have overruled a revocation into counters, because the audit log will forget them.
func (s *Salvager) remember(ctx context.Context, basis *catalog.Catalog, present *rights, overruled map[string]uint64) error {
	for action, revision := range overruled {
		if revision <= present.remembered[action] {
			continue
		}
		if err := s.raiseCounter(ctx, basis, decidedCounter+action, revision); err != nil {
			return fmt.Errorf("record the decision %s: %w", action, err)
		}
	}
	return nil
}

// revoke makes one change together with its entry in the audit log, unless the row has changed meanwhile.
func (s *Salvager) revoke(ctx context.Context, basis *catalog.Catalog, r revocation, source string) error {
	if s.Self.Halted("revoke again in " + r.table) {
		return errors.New("halted")
	}
	err := s.execute(ctx, basis, map[string]any{
		"steps": slices.Concat(requireUnchanged(r.table), addAuditEntry(), r.steps),
		"params": map[string]any{
			"key":      r.key,
			"has":      r.has,
			"node":     s.Self.Config.Name,
			"what":     r.what,
			"source":   source,
			"document": r.with.document,
			"whole":    r.with.whole,
			"version":  r.with.written,
		},
	})
	if err != nil {
		return err
	}
	loglimit.Exempt(s.Self.Log).Warn("a lost revocation takes effect: "+r.what,
		"if_locked_out", "lockstep token create root --role admin --token-file DATA/recovery.token")
	return nil
}

// step is a step of revoke's transaction, or a part of one. Its expressions may use that transaction's params.
type step map[string]any

func requireUnchanged(table string) []step {
	return []step{
		{"get": step{"table": table, "key": []string{"params.key"}, "as": "known", "optional": true}},
		{"require": step{"expr": "(known == null ? 0 : known._revision) == params.has", "code": catalog.CodeStale}},
	}
}

func addAuditEntry() []step {
	entry := step{
		"number":  "number",
		"time":    "tx.now",
		"caller":  "''",
		"token":   "''",
		"from":    "''",
		"node":    "params.node",
		"action":  "'" + redoneAction + "'",
		"group":   "''",
		"target":  "params.key",
		"status":  fmt.Sprint(http.StatusOK),
		"detail":  "params.what",
		"request": "params.source",
	}
	return []step{
		{"get": step{"table": "counters", "key": []string{"'audit'"}, "as": "entries", "optional": true}},
		{"let": step{"number": "entries == null ? 1 : entries.next"}},
		{"upsert": step{"table": "counters", "row": step{"name": "'audit'", "next": "number + 1"}}},
		{"delete": step{"table": "audit", "key": []string{fmt.Sprint("number - ", api.MaxActions)}, "optional": true}},
		{"insert": step{"table": "audit", "row": entry}},
	}
}
