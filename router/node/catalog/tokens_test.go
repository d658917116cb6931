package catalog

import (
	"strings"
	"testing"
	"time"
)

func TestJoinNeedsAValidToken(t *testing.T) {
	id, hash := HashToken("secret")
	c := &Catalog{TokenRequired: true, Tokens: []JoinToken{{ID: id, hash: hash, Expires: 1000}}}
	for _, k := range []struct {
		token string
		now   int64
		want  string
	}{
		{"secret", 999, ""},
		{"secret", 1000, "the join token has expired"},
		{id, 999, "the join token is not one of this cluster's"},
		{"", 999, "this cluster requires a join token"},
	} {
		if got, _, _ := strings.Cut(c.JoinRefusal(k.token, time.UnixMilli(k.now)), ":"); got != k.want {
			t.Errorf("%q at %d: got %q, want %q", k.token, k.now, got, k.want)
		}
	}
}
