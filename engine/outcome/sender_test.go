package outcome

import (
	"testing"

	"lockstep/engine/entry"
)

// Older programs read only version 1, so an outcome without a sender must keep it.
func TestOnlyASenderChangesTheVersion(t *testing.T) {
	for sender, want := range map[Sender]byte{{}: version, {Known: true}: versionSender, {Known: true, Role: "pictures"}: versionSender} {
		encoded := (&Outcome{Revision: 7, Code: "no", Sender: sender}).Append(nil)
		o, rest, err := Decode(encoded, entry.ID{})
		if encoded[0] != want || err != nil || len(rest) > 0 || o.Sender != sender || o.Revision != 7 || o.Code != "no" {
			t.Errorf("%+v: version %d, read as %+v, %v", sender, encoded[0], o, err)
		}
	}
}
