package placer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"lockstep/engine"
	"lockstep/engine/program"
	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/upgrade"
)

// policyCatalog is the first version of the catalog's schema that has policies.
const policyCatalog = 5

// Abort codes of policy transactions. policyRefusal translates them for clients.
const (
	abortNoPolicy     = "no_such_policy"
	abortManyPolicies = "many_policies"
)

// AllPolicies lists the users' policies in order of precedence.
func (pl *Placer) AllPolicies(ctx context.Context) ([]api.PolicyStatus, error) {
	stale := !pl.Catalog.TryCatchUp(ctx)
	set, rows, list := pl.compiledPolicies()
	place := map[string]int{}
	for i, p := range set.Policies() {
		place[p.Name] = i + 1
	}
	out := make([]api.PolicyStatus, len(rows))
	for i := range rows {
		out[i] = policyStatus(rows[i], list[i], stale)
	}
	slices.SortStableFunc(out, func(a, b api.PolicyStatus) int {
		x, y := place[a.Name], place[b.Name]
		if x == 0 || y == 0 {
			x, y = -x, -y // policies that don't compile come last
		}
		return x - y
	})
	return out, nil
}

// Policy returns the policy with this name.
func (pl *Placer) Policy(ctx context.Context, name string) (api.PolicyStatus, error) {
	stale := !pl.Catalog.TryCatchUp(ctx)
	_, rows, list := pl.compiledPolicies()
	for i := range rows {
		if rows[i].Name == name {
			return policyStatus(rows[i], list[i], stale), nil
		}
	}
	if stale {
		return api.PolicyStatus{}, &api.Problem{Code: "starting", Detail: fmt.Sprintf("this node knows no policy %q, and no majority of the cluster's catalog answers", name)}
	}
	return api.PolicyStatus{}, noPolicy(name)
}

func noPolicy(name string) *api.Problem {
	return &api.Problem{Code: "not_found", Detail: fmt.Sprintf("there is no policy %q", name)}
}

func policyStatus(row catalog.Policy, c *compiled, stale bool) api.PolicyStatus {
	s := api.PolicyStatus{Name: row.Name, Version: row.Version, Document: []byte(row.Document), Problem: c.problem, Stale: stale}
	if c.Policy != nil {
		s.Warnings = c.Warnings
	}
	return s
}

// PutPolicy validates a policy and stores it in the catalog.
func (pl *Placer) PutPolicy(ctx context.Context, put api.PolicyPut) (result api.PolicyResult, err error) {
	err = whileStale(ctx, func() (err error) {
		result, err = pl.tryPut(ctx, put)
		return err
	})
	return result, err
}

func (pl *Placer) tryPut(ctx context.Context, put api.PolicyPut) (api.PolicyResult, error) {
	result := api.PolicyResult{Policy: put.Name, DryRun: put.DryRun}
	p, problems := pl.policies.compiler.Read(put.Document)
	if problems != nil {
		return result, catalog.InvalidDocument("the policy", problems)
	}
	if p.Name != put.Name {
		return result, &api.Problem{Code: "invalid", Detail: fmt.Sprintf("the path names the policy %s and the document %s: make them the same", put.Name, p.Name),
			Errors: []program.PointerDetail{{Pointer: "/policy", Detail: "it must be " + put.Name + ", as in the path"}}}
	}
	doc, err := p.MarshalJSON()
	if err != nil {
		return result, err
	}
	result.Warnings, result.Document = p.Warnings, doc
	if err := pl.Catalog.CatchUp(ctx); err != nil {
		return result, err
	}
	cat := pl.Catalog.Current()
	if cat.Version < policyCatalog {
		return result, &api.Problem{Code: "unavailable", Detail: "the cluster's catalog is from an older version without policies: upgrade all nodes first"}
	}
	if p.ReadsFailures() && pl.Catalog.ClusterFormat() == engine.FirstFormat {
		return result, &api.Problem{Code: "invalid", Detail: "task.failures needs format 2, because older nodes would ignore the policy: upgrade all nodes and raise the cluster's format"}
	}
	if p.NamesPush() && pl.Catalog.ClusterFormat() < engine.FormatServices {
		return result, &api.Problem{Code: "invalid", Detail: upgrade.Refusal("push tasks need", engine.FormatServices)}
	}
	if p.NamesStandbys() && pl.Catalog.ClusterFormat() < engine.FormatGuards {
		return result, &api.Problem{Code: "invalid", Detail: fmt.Sprintf("partition.kind and the role standby need format %d, because older nodes would ignore the policy: upgrade all nodes, then run: lockstep cluster format %[1]d", engine.FormatGuards)}
	}
	if p.ComparesVersions() && pl.Catalog.ClusterFormat() < engine.FormatTenants {
		return result, &api.Problem{Code: "invalid", Detail: upgrade.Refusal("older nodes would ignore the policy, so version() needs", engine.FormatTenants)}
	}
	if (p.Spread != "" || p.FutureLabels != nil) && pl.Catalog.ClusterFormat() < engine.FormatSafety {
		detail := upgrade.Refusal("older nodes would ignore the policy, so spread and future_labels need", engine.FormatSafety)
		return result, &api.Problem{Code: "invalid", Detail: detail}
	}
	result.Warnings = slices.Concat(result.Warnings, pl.warningsInCluster(cat, p))
	row, there := cat.Policy(put.Name)
	if mistakes := p.Mistakes(row.Document); mistakes != nil {
		return result, catalog.InvalidDocument("the policy", mistakes)
	}
	same := there && row.Document == string(doc)
	if !same {
		if mistakes := p.UnknownLabels(catalogNodes(cat), pl.stored(p.Name)); mistakes != nil {
			return result, catalog.InvalidDocument("the policy", mistakes)
		}
		if err := pl.checkSatisfiable(cat, p); err != nil {
			return result, err
		}
		if mistakes := pl.newMistakes(cat, p); mistakes != nil {
			return result, catalog.InvalidDocument("the policy", mistakes)
		}
		result.Lifts = pl.liftsOfPolicy(cat, p.Name, pl.PolicySet().With(p))
		if err := checkConsent(result.Lifts, put.Lifts, put.DryRun); err != nil {
			return result, err
		}
	}
	if put.DryRun || same {
		if !put.Only.Holds(row.Version) {
			return result, policyChanged(put.Name)
		}
		result.Version, result.Created, result.Changed = row.Version, !there, !same
		return result, nil
	}
	tx, err := putPolicy(cat, put.Name, string(doc), put.Only)
	if err != nil {
		return result, err
	}
	o, err := pl.Catalog.Execute(ctx, cat, tx)
	if err != nil {
		return result, policyRefusal(err, put.Name)
	}
	var done struct{ Created, Changed bool }
	if err := json.Unmarshal(o.Result, &done); err != nil {
		return result, err
	}
	pl.Catalog.Refresh()
	result.Created, result.Changed, result.Version = done.Created, done.Changed, o.Revision
	if row, there := pl.Catalog.Current().Policy(put.Name); there && !done.Changed {
		result.Version = row.Version
	}
	return result, nil
}

// DeletePolicy deletes a policy from the catalog.
func (pl *Placer) DeletePolicy(ctx context.Context, name string, only api.Precondition, lifts api.Consent) error {
	return whileStale(ctx, func() error { return pl.tryDelete(ctx, name, only, lifts) })
}

func (pl *Placer) tryDelete(ctx context.Context, name string, only api.Precondition, lifts api.Consent) error {
	if err := pl.Catalog.CatchUp(ctx); err != nil {
		return err
	}
	cat := pl.Catalog.Current()
	if cat.Version < policyCatalog {
		return noPolicy(name)
	}
	if err := checkConsent(pl.liftsOfPolicy(cat, name, pl.PolicySet().Without(name)), lifts, false); err != nil {
		return err
	}
	tx, err := deletePolicy(cat, name, only)
	if err != nil {
		return err
	}
	if _, err := pl.Catalog.Execute(ctx, cat, tx); err != nil {
		return policyRefusal(err, name)
	}
	pl.Catalog.Refresh()
	return nil
}

// putPolicy returns the transaction that stores a policy.
func putPolicy(basis *catalog.Catalog, name, document string, only api.Precondition) ([]byte, error) {
	expr, version := catalog.Precondition(only)
	return ifRulesStay(basis, transaction{
		Steps: []step{
			{"get": step{"table": "policies", "key": []string{"params.name"}, "as": "t", "optional": true}},
			{"require": step{"expr": expr, "code": catalog.AbortOtherVersion}},
			{"scan": step{"table": "policies", "count": true, "as": "policies_there", "limit": policy.MaxPolicies + 1}},
			{"require": step{"expr": fmt.Sprintf("t != null || policies_there < %d", policy.MaxPolicies), "code": abortManyPolicies}},
			{"if": step{
				"expr": "t == null || t.document != params.document",
				"then": []step{{"upsert": step{"table": "policies", "row": step{
					"name": "params.name", "document": "params.document", "version": "tx.revision",
				}}}},
			}},
		},
		Params: map[string]any{"name": name, "document": document, "match": version},
		Return: "{'created': t == null, 'changed': t == null || t.document != params.document}",
	})
}

// deletePolicy returns the transaction that deletes a policy.
func deletePolicy(basis *catalog.Catalog, name string, only api.Precondition) ([]byte, error) {
	expr, version := catalog.Precondition(only)
	return ifRulesStay(basis, transaction{
		Steps: []step{
			{"get": step{"table": "policies", "key": []string{"params.name"}, "as": "t", "optional": true}},
			{"require": step{"expr": "t != null", "code": abortNoPolicy}},
			{"require": step{"expr": expr, "code": catalog.AbortOtherVersion}},
			{"delete": step{"table": "policies", "key": []string{"params.name"}}},
		},
		Params: map[string]any{"name": name, "match": version},
	})
}

func policyChanged(name string) *api.Problem {
	return &api.Problem{Code: "changed", Detail: fmt.Sprintf("the policy %s does not satisfy If-Match or If-None-Match: read it again", name)}
}

// policyRefusal translates the abort code of a policy transaction into an API problem.
func policyRefusal(err error, name string) error {
	var p *api.Problem
	if !errors.As(err, &p) {
		return err
	}
	switch p.Code {
	case abortNoPolicy:
		return noPolicy(name)
	case catalog.AbortOtherVersion:
		return policyChanged(name)
	case abortManyPolicies:
		return &api.Problem{Code: "invalid", Detail: fmt.Sprintf("the limit of %d policies is reached: delete an unused one", policy.MaxPolicies)}
	}
	return err
}

// checkSatisfiable rejects a policy that would leave a task without candidates even if every node
// were available. The author then learns of the mistake at once.
func (pl *Placer) checkSatisfiable(cat *catalog.Catalog, p *policy.Policy) error {
	list := pl.PolicySet().With(p).Unsatisfied(p.Name, pl.everyTask(cat))
	if len(list) == 0 {
		return nil
	}
	refusal := &api.Problem{Code: "invalid"}
	for _, u := range list {
		refusal.Errors = append(refusal.Errors, program.PointerDetail{Pointer: "/require", Detail: u.String()})
	}
	refusal.Detail = "the policy can't be satisfied: " + list[0].String()
	if len(list) > 1 {
		refusal.Detail += fmt.Sprintf(", and %d more", len(list)-1)
	}
	refusal.Detail += "; relax the requirements, exclude the group (groups), or first make a node meet them"
	return refusal
}

// everyTask returns an input for every task of every group. It assumes the best measurements for
// each node.
func (pl *Placer) everyTask(cat *catalog.Catalog) (list []*policy.Input) {
	now := pl.Self.Clock.Now().UTC()
	for _, g := range cat.Groups {
		there, free := pl.idealCandidates(cat, g.Name)
		names := []string{policy.TaskPrimary, policy.TaskReader, policy.TaskBackup, policy.TaskVerify}
		for _, t := range cat.Tasks {
			if t.Group == g.Name {
				names = append(names, t.Name)
			}
		}
		for _, name := range names {
			in := &policy.Input{Now: now, Group: policy.Group{Name: g.Name, Labels: g.Labels}, Task: policy.Task{Name: name}, Candidates: there}
			if t, ok := cat.Task(name); ok && t.Group == g.Name {
				in.Task.Labels = t.Definition.Labels
			}
			in.Recount()
			list = append(list, in)
		}
		if len(free) > 0 { // otherwise it is only a warning, because the policy may be meant for nodes that are still to come
			list = append(list, pl.idealCopyInput(cat, g))
		}
	}
	return list
}

// idealCopyInput includes the nodes that have the group's copies, so that a policy may keep them there.
func (pl *Placer) idealCopyInput(cat *catalog.Catalog, g catalog.Group) *policy.Input {
	in := &policy.Input{Now: pl.Self.Clock.Now().UTC(), Group: policy.Group{Name: g.Name, Labels: g.Labels}, Task: policy.Task{Name: policy.TaskCopy}}
	for _, row := range cat.Nodes {
		in.Candidates = append(in.Candidates, unmeasured(row, policy.Available))
	}
	return in
}

// idealCandidates returns the nodes with and without a replica of the group, as if all were
// healthy.
func (pl *Placer) idealCandidates(cat *catalog.Catalog, group string) (there, free []policy.Candidate) {
	for _, row := range cat.Nodes {
		c := unmeasured(row, policy.Available)
		p, has := cat.Replica(group, row.ID)
		if !has {
			free = append(free, c)
			continue
		}
		c.Partition = &policy.Partition{Role: policy.RoleSubscriber, Status: policy.Available}
		if p.Kind == catalog.KindWitness {
			c.Partition.Role = policy.RoleWitness
		} else if p.Kind == catalog.KindStandby {
			c.Partition.Role = policy.RoleStandby
		}
		if r, ok := pl.Monitor.ReportOf(row.ID); ok {
			c.Partition.Revision = int64(r.Groups[group].Revision)
			c.Partition.SizeBytes, c.Partition.ApplyRate = r.Groups[group].SizeBytes, r.Groups[group].ApplyRate
		}
		there = append(there, c)
	}
	return there, free
}
