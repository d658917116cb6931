package series

import (
	"fmt"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"lockstep/router/api"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestWhatAPatternCovers(t *testing.T) {
	labels := Series{"shop", 3}.Labels()
	for _, c := range []struct{ labelled, plain, pattern, want string }{
		{"shop-00 shop-01 shop-02", "bank", "shop-*", "{[shop-00 shop-01 shop-02] } <nil>"},
		{"shop-00 shop-01 shop-02", "bank", "*-01", "{[shop-01] } <nil>"},
		{"shop-00 shop-02", "shop-01", "shop-*", "{[shop-00 shop-01 shop-02] } <nil>"},
		{"", "eu-a eu-b us-a", "eu-*", "{[eu-a eu-b] } <nil>"},
		{"shop-00 shop-01 shop-02 shop-01-before shop-03 shop-1", "", "shop-*", "{[shop-00 shop-01 shop-02] these groups are left out"},
		{"shop-00 shop-01 shop-02 shop-01-before", "", "shop*", "also covers these groups, which shop-* would leave out: shop-01-before}"},
		{"shop-00 shop-02", "", "shop-*", "you have no role in them: shop-01;"},
		{"shop-00", "", "store-*", `no group that you may see matches "store-*"`},
	} {
		var all []api.GroupStatus
		for _, name := range strings.Fields(c.labelled) {
			all = append(all, api.GroupStatus{Name: name, Labels: labels})
		}
		for _, name := range strings.Fields(c.plain) {
			all = append(all, api.GroupStatus{Name: name})
		}
		m, err := match(all, c.pattern)
		if got := fmt.Sprintf("{%v %s} %v", m.Names(), m.Note, err); !strings.Contains(got, c.want) {
			t.Errorf("%+v gives %s", c, got)
		}
	}
}
