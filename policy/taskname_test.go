package policy

import (
	"fmt"
	"strings"
	"testing"
)

func TestAStoredPolicyForAnImpossibleTaskStillOpens(t *testing.T) {
	p, problems := newStory(t).compiler.ReadStored([]byte(`{"policy": "p", "task": "Primary"}`))
	if problems != nil || !strings.Contains(fmt.Sprint(p.Warnings), "write primary") {
		t.Errorf("got %+v, %v", p, problems)
	}
}
