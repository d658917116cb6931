package access

import "testing"

func TestWhomEachModeOfATableRestricts(t *testing.T) {
	nobody, ann := Who{}, Who{Name: "ann", Token: "1"}
	owner := Who{Name: "owner.n1", Token: "2" + RecoverySuffix}
	inSession := Who{Name: "ann", Token: "1/reader/5/" + RecoverySuffix}
	for _, one := range []struct {
		table Table
		want  [4]bool
	}{
		{Table{}, [4]bool{}},
		{Table{On: true}, [4]bool{true, true, true, true}},
		{Table{BindsTokens: true}, [4]bool{false, true, false, true}},
	} {
		stored, err := Decode(one.table.Append(nil))
		if err != nil {
			t.Fatal(err)
		}
		got := [4]bool{stored.Restricts(nobody), stored.Restricts(ann), stored.Restricts(owner), stored.Restricts(inSession)}
		if got != one.want {
			t.Errorf("%+v restricts %v, want %v", one.table, got, one.want)
		}
	}
}
