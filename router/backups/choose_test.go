package backups

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestAPatternMeansOneGroup(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, group := range []string{"bank", "bank-2", "bank-noon", "shop-eu"} {
		if err := os.WriteFile(FileName(Owner{}, group, time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC), 1, 1), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, tt := range []struct {
		pattern      string
		shell        bool
		target, want string
	}{
		{"bank-*", false, "bank-noon", "[bank] [bank-2 bank-noon] <nil>"},
		{"bank-2*", false, "new", "[bank] [bank-2] <nil>"},
		{"bank-noon-*", false, "new", "[bank-noon] [] <nil>"},
		{"bank-n*", false, "new", "[bank-noon] [] <nil>"},
		{"*", false, "new", "[bank-2 bank bank-noon shop-eu] [] <nil>"},
		{"shop-*", false, "new", "no backup of shop; for those of shop-eu write 'shop-eu-*'"},
		{"bank-*", true, "new", "[bank] [bank-2 bank-noon] <nil>"},
		{"bank-*", true, "bank-noon", "in quotes, such as 'bank-*'"},
	} {
		names := []string{tt.pattern}
		if tt.shell {
			names, _ = filepath.Glob(tt.pattern)
		}
		all, err := Files(t.Context(), Server{}, "", names...)
		if err != nil {
			t.Fatal(err)
		}
		files, skipped, err := OfOneGroup(all, tt.target)
		var groups []string
		for _, f := range files {
			groups = append(groups, f.group())
		}
		if got := fmt.Sprint(groups, skipped, err); !strings.Contains(got, tt.want) {
			t.Errorf("%+v: got %s", tt, got)
		}
	}
}
