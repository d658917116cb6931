package messages

import (
	"testing"
	"time"
)

func TestDeliveryChecksFindAnomalies(t *testing.T) {
	const s = time.Second
	for name, x := range map[string]struct {
		change func(all []Delivery)
		fails  string
	}{
		"nothing":    {func([]Delivery) {}, ""},
		"lost":       {func(all []Delivery) { all[2].Acknowledged = false }, "acknowledged_once"},
		"damaged":    {func(all []Delivery) { all[2].Number = Number([]byte(`{"n":1,"order":""}`)) }, "acknowledged_once"},
		"duplicated": {func(all []Delivery) { all[1].ID = "other" }, "acknowledged_once"},
		"early":      {func(all []Delivery) { all[0].Asked = 2 * s }, "repeated_only_after_lease"},
		"forgotten":  {func(all []Delivery) { all[0].Acknowledged, all[1].Acknowledged = true, false }, "repeated_only_after_lease"},
		"overtaken":  {func(all []Delivery) { all[3].Arrived = 3 * s }, "keys_in_order"},
	} {
		l := Log{Messages: 3, Lease: 5 * s, All: []Delivery{
			{0, 1, "a", 0, 2 * s, false}, {0, 2, "a", 5 * s, 6 * s, true}, {1, 1, "b", 0, s, true}, {2, 1, "c", 0, 7 * s, true},
		}}
		x.change(l.All)
		for _, c := range l.Check() {
			if c.OK == (c.Name == x.fails) {
				t.Errorf("%s: got %+v", name, c)
			}
		}
	}
}

// Keys make a consumer's work harder, so results are comparable only while their share stays the same.
func TestEverySecondMessageHasAKey(t *testing.T) {
	for number := range 16 {
		if key := new(Log).Key(number); (key != "") != (number%2 == 0) {
			t.Errorf("message %d has the key %q", number, key)
		}
	}
}
