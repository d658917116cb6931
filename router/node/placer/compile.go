package placer

import (
	"slices"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/policy"
	"lockstep/router/node/catalog"
)

// policyCache are the catalog's, compiled once each.
type policyCache struct {
	mu       sync.Mutex
	compiler *policy.Compiler
	rows     []catalog.Policy // of which set was made
	compiled []*compiled      // parallel to rows
	set      *policy.Set

	failures *prometheus.CounterVec // of expressions, by policy, group and task
}

// compiled is a policy as this program understands it: one that a later program
// stored may be nothing that this one can compile.
type compiled struct {
	*policy.Policy
	problem string // why there is none
}

// startPolicies begins with what is built in.
func (pl *Placer) startPolicies() (err error) {
	pl.policies.failures = prometheus.NewCounterVec(prometheus.CounterOpts{Name: "lockstep_policy_failures_total",
		Help: "Expressions of placement policies that failed when this node decided by them. A require that fails excludes the candidate, a prefer counts 0; POST /v1/placements/explain has the reasons."}, []string{"policy", "group", "task"})
	pl.policies.compiler = policy.NewCompilerIn(pl.Self.Env)
	pl.policies.set, err = pl.policies.compiler.NewSet()
	return err
}

// CountFailures notes that expressions of a policy failed.
func (pl *Placer) CountFailures(policy, group, task string, failures int) {
	if failures > 0 {
		pl.policies.failures.WithLabelValues(policy, group, task).Add(float64(failures))
	}
}

// PolicySet is the set of policies that decides now. It is another one only where a
// policy is. What this program can't compile is left out; compiledPolicies has why.
func (pl *Placer) PolicySet() *policy.Set {
	set, _, _ := pl.compiledPolicies()
	return set
}

// compiledPolicies are the set with the policies that it was made of, in the order of
// their names.
func (pl *Placer) compiledPolicies() (*policy.Set, []catalog.Policy, []*compiled) {
	p, rows := &pl.policies, pl.Catalog.Current().Policies
	p.mu.Lock()
	defer p.mu.Unlock()
	if slices.Equal(p.rows, rows) {
		return p.set, p.rows, p.compiled
	}
	list := make([]*compiled, len(rows))
	for i, row := range rows {
		if list[i] = p.known(row); list[i] == nil {
			list[i] = pl.compilePolicy(row)
		}
	}
	p.rows, p.compiled, p.set = rows, list, pl.setOf(list)
	return p.set, p.rows, p.compiled
}

// known is a policy that was compiled before.
func (p *policyCache) known(row catalog.Policy) *compiled {
	if i := slices.Index(p.rows, row); i >= 0 {
		return p.compiled[i]
	}
	return nil
}

// compilePolicy compiles a stored document.
func (pl *Placer) compilePolicy(row catalog.Policy) *compiled {
	got, problems := pl.policies.compiler.ReadStored([]byte(row.Document))
	switch {
	case len(problems) > 0:
		pl.Self.Log.Error("a policy can't be understood by this program, and is left out", "policy", row.Name, "reason", problems[0].String())
		return &compiled{problem: problems[0].String()}
	case got.Name != row.Name:
		return &compiled{problem: "the document is of the policy " + got.Name}
	}
	return &compiled{Policy: got}
}

// setOf is the set of what could be compiled. More than a set takes were never
// stored; if they are, the first by name decide.
func (pl *Placer) setOf(list []*compiled) *policy.Set {
	var take []*policy.Policy
	for _, c := range list {
		if c.Policy != nil && len(take) < policy.MaxPolicies {
			take = append(take, c.Policy)
		}
	}
	set, err := pl.policies.compiler.NewSet(take...)
	if err != nil {
		pl.Self.Log.Error("the policies can't be put together: those before them go on deciding", "error", err)
		return pl.policies.set
	}
	return set
}
