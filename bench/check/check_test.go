package check

import "testing"

// A run without checks proves nothing, so it doesn't pass.
func TestNoChecksAreNotOK(t *testing.T) {
	if (Results{}).OK() || (Results{}).Failure() == nil {
		t.Error("a run without checks passes")
	}
	doc, err := Results{{Name: "one", OK: true, Detail: "d"}}.MarshalJSON()
	if err != nil || string(doc) != `{"ok":true,"one":{"ok":true,"detail":"d"}}` {
		t.Errorf("%s, %v", doc, err)
	}
}
