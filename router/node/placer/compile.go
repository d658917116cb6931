package placer

import (
	"slices"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/policy"
	"lockstep/router/node/catalog"
)

// policyCache compiles each of the catalog's policies once.
type policyCache struct {
	mu       sync.Mutex
	compiler *policy.Compiler
	rows     []catalog.Policy // the source of set
	compiled []*compiled      // parallel to rows
	set      *policy.Set

	failures *prometheus.CounterVec // of expressions, by policy, group and task
}

// compiled is the result of compiling a policy. Compiling can fail if a newer version stored it.
type compiled struct {
	*policy.Policy
	problem string // why Policy is nil
}

// startPolicies initializes the cache with the built-in policies.
func (pl *Placer) startPolicies() (err error) {
	pl.policies.failures = prometheus.NewCounterVec(prometheus.CounterOpts{Name: "lockstep_policy_failures_total",
		Help: "Placement policy expressions that failed on this node. A failing require excludes the candidate and a failing prefer counts 0; POST /v1/placements/explain shows the reasons."}, []string{"policy", "group", "task"})
	pl.policies.compiler = policy.NewCompilerIn(pl.Self.Env)
	pl.policies.set, err = pl.policies.compiler.NewSet()
	return err
}

// CountFailures adds failed expressions of a policy to the metric.
func (pl *Placer) CountFailures(policy, group, task string, failures int) {
	if failures > 0 {
		pl.policies.failures.WithLabelValues(policy, group, task).Add(float64(failures))
	}
}

// PolicySet returns the current policies, without those that don't compile. It returns the same
// pointer until a policy changes.
func (pl *Placer) PolicySet() *policy.Set {
	set, _, _ := pl.compiledPolicies()
	return set
}

// compiledPolicies returns the set, and its rows and their compile results sorted by name.
func (pl *Placer) compiledPolicies() (*policy.Set, []catalog.Policy, []*compiled) {
	p, rows := &pl.policies, pl.Catalog.Current().Policies
	p.mu.Lock()
	defer p.mu.Unlock()
	if slices.Equal(p.rows, rows) {
		return p.set, p.rows, p.compiled
	}
	list := make([]*compiled, len(rows))
	for i, row := range rows {
		if list[i] = p.cached(row); list[i] == nil {
			list[i] = pl.compilePolicy(row)
		}
	}
	p.rows, p.compiled, p.set = rows, list, pl.setOf(list)
	return p.set, p.rows, p.compiled
}

// cached returns the earlier result for a row, or nil.
func (p *policyCache) cached(row catalog.Policy) *compiled {
	if i := slices.Index(p.rows, row); i >= 0 {
		return p.compiled[i]
	}
	return nil
}

func (pl *Placer) compilePolicy(row catalog.Policy) *compiled {
	got, problems := pl.policies.compiler.ReadStored([]byte(row.Document))
	switch {
	case len(problems) > 0:
		pl.Self.Log.Error("this version can't compile a policy and ignores it", "policy", row.Name, "reason", problems[0].String())
		return &compiled{problem: problems[0].String()}
	case got.Name != row.Name:
		return &compiled{problem: "the document names the policy " + got.Name}
	}
	return &compiled{Policy: got}
}

// setOf builds a set of the policies that compiled. PutPolicy enforces the limit on their number.
// If there are more anyway, the first by name are used.
func (pl *Placer) setOf(list []*compiled) *policy.Set {
	var take []*policy.Policy
	for _, c := range list {
		if c.Policy != nil && len(take) < policy.MaxPolicies {
			take = append(take, c.Policy)
		}
	}
	set, err := pl.policies.compiler.NewSet(take...)
	if err != nil {
		pl.Self.Log.Error("could not combine the policies; the previous ones stay in effect", "error", err)
		return pl.policies.set
	}
	return set
}
