package prose

import (
	"reflect"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// These texts are those of released servers.
func TestReceivedNamesAreThoseThatWereSent(t *testing.T) {
	ab := []string{"a", "b"}
	for text, want := range map[string]*Names{
		`there is no table "x"; tables are a, b`:                      Listed(Tables, ab, 2),
		`there is no topic "x"; topics are a and others`:              Listed(Topics, ab, 1),
		`there is no procedure "; tables are c"; procedures are a, b`: Listed(Procedures, ab, 2),
		`the schema has no table "x"; it has a, b`:                    ItHas(ab),
		`no table of this feed has a column "x"; there are a, b`:      ThereAre(ab),
		`unknown function x; did you mean a? (and one more problem)`:  NearFunction("a"),
		`unknown name x; did you mean a?`:                             nil,
		`there is no table "x"; there are no tables`:                  nil,
	} {
		if got := Received(text); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %#v, want %#v", text, got, want)
		}
	}
}

func TestOnlyKeptNamesAreOffered(t *testing.T) {
	n := Listed(Tables, []string{"a", "b", "c"}, 2)
	text := "no table" + n.String() + " (and more problems)"
	if got := n.Only(func(name string) bool { return name == "b" }, text); got != "no table; tables are b and others (and more problems)" {
		t.Error(got)
	}
	if got := n.Without(text); got != "no table (and more problems)" {
		t.Error(got)
	}
}

func TestAllReceivedOffersCanBeRemoved(t *testing.T) {
	const sent = `read[0]: no table "x"; it has a, b. write[0]: no table "y"; it has a, b`
	if got := WithoutReceived(sent); got != `read[0]: no table "x". write[0]: no table "y"` {
		t.Error(got)
	}
}
