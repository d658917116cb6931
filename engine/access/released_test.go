package access

import "testing"

// Outcomes record this text. U+1FAE9 came with Unicode 16.
func TestARefusedPrefixIsQuotedAsReleased(t *testing.T) {
	if got := (User{Name: "ann"}).describe("é\U0001fae9/"); got != `"é\U0001fae9/"` {
		t.Errorf("got %s", got)
	}
}
