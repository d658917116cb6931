package series

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestSeriesGoWithWhatTheyDescribe(t *testing.T) {
	vec := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "changes_total"}, []string{"group"})
	vec.WithLabelValues("bank").Inc()
	vec.WithLabelValues("gone").Inc()
	collected := make(chan prometheus.Metric, 2)
	Pruned(vec.MetricVec, "group", func(name string) bool { return name == "bank" }).Collect(collected)
	if len(collected) != 1 || vec.DeleteLabelValues("gone") {
		t.Errorf("%d series were collected, want only that of bank", len(collected))
	}
}
