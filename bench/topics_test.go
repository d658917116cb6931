package bench

import (
	"testing"
	"time"
)

func TestMessagesSurviveKills(t *testing.T) {
	r, err := RunTopics(timed(t), TopicsConfig{
		Cluster: ClusterConfig{Binary: build(t), Dir: folder(t), Group: "bench"}, Connections: 4,
		Messages: 4000, Kills: 2, Lease: time.Second, Repeat: 1, Duration: 200 * time.Millisecond, Backlog: 1050,
	})
	if err != nil {
		t.Fatal(err)
	}
	last := r.Backlog[len(r.Backlog)-1]
	if r.Abandoned == 0 || int64(r.Repeated) < r.Abandoned || r.Appends <= 0 || last.Waiting != 1050 || min(last.Topic, last.Memory, last.Disk) <= 0 {
		t.Errorf("got %+v, %+v, %+v", r.Deliveries, r.AppendRate, r.Backlog)
	}
}

func TestDeliveryChecksFindAnomalies(t *testing.T) {
	const s = time.Second
	for name, x := range map[string]struct {
		change func(all []delivery)
		fails  string
	}{
		"nothing":    {func([]delivery) {}, ""},
		"lost":       {func(all []delivery) { all[2].acknowledged = false }, "acknowledged_once"},
		"damaged":    {func(all []delivery) { all[2].number = messageNumber([]byte(`{"n":1,"order":""}`)) }, "acknowledged_once"},
		"duplicated": {func(all []delivery) { all[1].id = "other" }, "acknowledged_once"},
		"early":      {func(all []delivery) { all[0].asked = 2 * s }, "repeated_only_after_lease"},
		"forgotten":  {func(all []delivery) { all[0].acknowledged, all[1].acknowledged = true, false }, "repeated_only_after_lease"},
		"overtaken":  {func(all []delivery) { all[3].arrived = 3 * s }, "keys_in_order"},
	} {
		l := deliveryLog{messages: 3, lease: 5 * s, all: []delivery{
			{0, 1, "a", 0, 2 * s, false}, {0, 2, "a", 5 * s, 6 * s, true}, {1, 1, "b", 0, s, true}, {2, 1, "c", 0, 7 * s, true},
		}}
		x.change(l.all)
		for _, c := range l.check() {
			if c.OK == (c.Name == x.fails) {
				t.Errorf("%s: got %+v", name, c)
			}
		}
	}
}
