package policy

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Names of the built-in policies.
const (
	// DefaultPolicy comes last and gives every candidate a score of 0.
	DefaultPolicy = "default"

	// SubscriberPolicy applies to backup and verify, to spare the primary that work. It prefers a
	// subscriber, which passes the task on if it becomes primary. Any user's policy precedes it.
	SubscriberPolicy = "default-subscriber"
)

func builtinName(name string) bool { return name == DefaultPolicy || name == SubscriberPolicy }

// builtins returns the documents of the built-in policies.
func builtins() []*Document {
	return []*Document{
		{Name: SubscriberPolicy, Task: "backup", Prefer: []Preference{{"partition.role == 'subscriber'", 1}}, Count: 1, Enabled: true},
		{Name: DefaultPolicy, Task: "*", Count: 1, Enabled: true},
	}
}

// Set has the cluster's policies and the built-in ones, in the order in which they decide. It is
// immutable and safe for concurrent use.
type Set struct {
	policies []*Policy // includes the built-in ones
	compiler *Compiler
}

// NewSet returns a set of compiled policies. Their names must differ.
func (c *Compiler) NewSet(policies ...*Policy) (*Set, error) {
	if len(policies) > MaxPolicies {
		return nil, fmt.Errorf("%d policies; at most %d are taken", len(policies), MaxPolicies)
	}
	s := &Set{compiler: c, policies: slices.Clone(policies)}
	names := map[string]bool{}
	for _, p := range policies {
		if names[p.Name] {
			return nil, fmt.Errorf("there are two policies of the name %s", p.Name)
		}
		names[p.Name] = true
	}
	own, err := c.builtins()
	if err != nil {
		return nil, err
	}
	s.policies = append(s.policies, own...)
	slices.SortStableFunc(s.policies, precedes)
	return s, nil
}

// builtins compiles the built-in policies. SubscriberPolicy is compiled for each of its tasks.
func (c *Compiler) builtins() (list []*Policy, err error) {
	for _, d := range builtins() {
		for _, task := range []string{d.Task, TaskVerify} {
			if task != d.Task && d.Name != SubscriberPolicy {
				continue
			}
			doc := *d
			doc.Task = task
			p, problem := c.compileBuiltin(&doc)
			if problem != nil {
				return nil, fmt.Errorf("the built-in policy %s: %w", d.Name, problem)
			}
			list = append(list, p)
		}
	}
	return list, nil
}

// compileBuiltin compiles the document of a built-in policy.
func (c *Compiler) compileBuiltin(d *Document) (*Policy, error) {
	text, err := d.MarshalJSON()
	if err != nil {
		return nil, err
	}
	// The parser refuses reserved names, so it gets another one.
	read, problems := c.Read([]byte(strings.Replace(string(text), `"`+d.Name+`"`, `"builtin"`, 1)))
	if problems != nil {
		return nil, errors.New(problems[0].String())
	}
	read.Name, read.builtin = d.Name, true
	return read, nil
}

// With returns the set with a policy added or replaced.
func (s *Set) With(p *Policy) *Set {
	list := slices.DeleteFunc(slices.Clone(s.policies), func(q *Policy) bool { return q.Name == p.Name })
	list = append(list, p)
	slices.SortStableFunc(list, precedes)
	return &Set{policies: list, compiler: s.compiler}
}

// Without returns the set without a policy.
func (s *Set) Without(name string) *Set {
	list := slices.DeleteFunc(slices.Clone(s.policies), func(q *Policy) bool { return q.Name == name && !q.builtin })
	return &Set{policies: list, compiler: s.compiler}
}

// Policies returns the users' policies in the order in which they decide.
func (s *Set) Policies() []*Policy {
	return slices.DeleteFunc(slices.Clone(s.policies), func(p *Policy) bool { return p.builtin })
}

// decides returns the first policy that matches a task. The last built-in one matches every task.
func (s *Set) decides(in *Input) *Policy {
	for _, p := range s.policies {
		if _, ok := p.matches(in); ok {
			return p
		}
	}
	return s.policies[len(s.policies)-1]
}

// Deciding returns the policy that decides on a task.
func (s *Set) Deciding(in *Input) *Policy { return s.decides(in) }
