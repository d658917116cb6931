package site

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"lockstep/engine/partition"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/txlog/loglimit"
)

// redoneAction is the audit log's name for a lost revocation that takes effect.
const redoneAction = "lost revocation"

// comparison is the result of revokeAgain.
type comparison struct {
	parting
	last, incarnation uint64 // of the former catalog, and of the present one
	notes, actions    []string
}

// awaitsComparison reports whether the copy is a former catalog whose revocations may not be in effect yet.
func (h *heldCopy) awaitsComparison() bool {
	found, done := h.found.Load(), h.compared.Load()
	return h.Group == catalog.SystemGroup && h.Dir != "" && found.broken == "" && (done == nil || done.last != found.last)
}

func (s *Salvager) stillComparing() error {
	return &api.Problem{Code: "starting", Detail: fmt.Sprintf("node %s is still searching its former catalog for lost revocations: try again", s.Self.Config.Name)}
}

// revokeAgain makes the revocations in a former catalog take effect. It does so again after each start, and
// after another recovery of the catalog.
func (s *Salvager) revokeAgain(ctx context.Context, h *heldCopy) error {
	if done := h.compared.Load(); !h.awaitsComparison() && (done == nil || done.incarnation == s.Catalog.Current().Incarnation) {
		return nil
	}
	if err := s.Catalog.CatchUp(ctx); err != nil {
		return err
	}
	var former *rights
	var unreadable error
	done := &comparison{last: h.found.Load().last}
	err := s.read(ctx, h, func(part *partition.Partition) error {
		former, unreadable = readRights(part)
		return nil
	})
	basis := s.Catalog.Current()
	if unreadable != nil { // it stays until it is discarded
		done.incarnation, done.notes = basis.Incarnation, []string{"the former catalog's rights can't be read (" + oneLine(unreadable) + "): check tokens and roles yourself"}
		h.compared.Store(done)
		return nil
	}
	if err != nil {
		return err
	}
	present, err := readRights(s.Replicas.Get(catalog.SystemGroup).State)
	if err != nil {
		return err
	}
	if present.Revision < basis.Revision || present.Incarnation != basis.Incarnation {
		return errors.New("this node's copy of the catalog is being replaced")
	}
	done.parting, done.incarnation, done.notes = partingOf(former, present, h.Differed), present.Incarnation, present.redone[h.ID()]
	done.actions = lostActions(former, present, done.parting)
	if h.Differed && done.seen == 0 {
		done.notes = append(done.notes, "an outvoted catalog can't be compared with the present one: check tokens and roles yourself")
	}
	lost, overruled := lostRevocations(former, present, done.parting)
	for action, revision := range overruled { // the audit log will forget it
		if revision > present.remembered[action] {
			doc, _ := json.Marshal(raise(decidedCounter+action, revision)) // it has only texts and numbers
			if _, err := s.Catalog.Execute(ctx, basis, doc); err != nil {
				return fmt.Errorf("record the decision %s: %w", action, err)
			}
		}
	}
	for _, r := range lost {
		if r.steps != nil {
			if err := s.revoke(ctx, basis, r, h.ID()); err != nil {
				return fmt.Errorf("%s: %w", r.what, err)
			}
			loglimit.Exempt(s.Self.Log).Warn("a lost revocation takes effect: "+r.what, "if_locked_out", "lockstep token create root --role admin --token-file DATA/recovery.token")
		}
		done.notes = append(done.notes, r.what)
	}
	h.compared.Store(done)
	return nil
}

// revoke makes one change together with its entry in the audit log, unless the row has changed meanwhile.
func (s *Salvager) revoke(ctx context.Context, basis *catalog.Catalog, r revocation, source string) error {
	if s.Self.Halted("revoke again in " + r.table) {
		return errHalted
	}
	steps := append([]step{
		{"get": step{"table": r.table, "key": []string{"params.key"}, "as": "known", "optional": true}},
		{"require": step{"expr": "(known == null ? 0 : known._revision) == params.has", "code": catalog.CodeStale}},
		{"get": step{"table": "counters", "key": []string{"'audit'"}, "as": "entries", "optional": true}},
		{"let": step{"number": "entries == null ? 1 : entries.next"}},
		{"upsert": step{"table": "counters", "row": step{"name": "'audit'", "next": "number + 1"}}},
		{"delete": step{"table": "audit", "key": []string{fmt.Sprint("number - ", api.MaxActions)}, "optional": true}},
		{"insert": step{"table": "audit", "row": step{
			"number": "number", "time": "tx.now", "caller": "''", "token": "''", "from": "''", "node": "params.node", "action": "'" + redoneAction + "'",
			"group": "''", "target": "params.key", "status": fmt.Sprint(http.StatusOK), "detail": "params.what", "request": "params.source",
		}}},
	}, r.steps...)
	doc, err := json.Marshal(map[string]any{"steps": steps, "params": map[string]any{
		"key": r.key, "has": r.has, "node": s.Self.Config.Name, "what": r.what, "source": source,
		"document": r.with.document, "whole": r.with.whole, "version": r.with.written,
	}})
	if err == nil {
		_, err = s.Catalog.Execute(ctx, basis, doc)
	}
	return err
}
