package salvage

import (
	"fmt"
	"slices"
	"testing"

	"lockstep/router/node/monitor"
	"lockstep/router/node/reconcile"
)

// After a node's removal, its last report is all that the cluster knows of its data.
func TestAReportNamesEveryGroupThatIsSetAside(t *testing.T) {
	var s Salvager
	var groups []string
	for i := range 2 * shownNames {
		h := &heldCopy{LostCopy: reconcile.LostCopy{Group: fmt.Sprint("group-", i)}}
		h.all = []*heldCopy{h, h}
		s.held = append(s.held, h)
		groups = append(groups, h.Group)
	}
	var r monitor.NodeReport
	s.AddToReport(&r)
	if !slices.Equal(r.AsideOf, groups) {
		t.Errorf("the report names %v, want %v", r.AsideOf, groups)
	}
}
