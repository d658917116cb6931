package placer

import (
	"testing"
	"time"

	"lockstep/policy"
)

func TestAForkDoesNotEscapeToANodeThatJoinsLater(t *testing.T) {
	compiler, err := policy.NewCompiler()
	if err != nil {
		t.Fatal(err)
	}
	const document = `{"policy": "not-us", "task": "copy", "groups": "group.name.startsWith('bank')", "require": ["node.labels.region != 'us'"]}`
	p, problems := compiler.ReadStored([]byte(document))
	if p == nil {
		t.Fatal(problems)
	}
	set, err := compiler.NewSet(p)
	if err != nil {
		t.Fatal(err)
	}
	nodes := []policy.Node{{Name: "n1", Labels: map[string]string{"region": "eu"}}}
	for fork, wantsBan := range map[string]bool{"staging": true, "bank-copy": false} {
		ban := escapes(set, policy.Group{Name: "bank"}, policy.Group{Name: fork}, nodes, time.Time{})
		if (ban != nil) != wantsBan {
			t.Errorf("the fork %s gets the ban %v, want one: %v", fork, ban, wantsBan)
		}
	}
}
