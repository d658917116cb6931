package bench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"lockstep/router/client"
)

// ownFigures reads the resource usage of a node that bench did not start from its metrics.
func ownFigures(ctx context.Context, c *Cluster, server string) (taken, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTime)
	defer cancel()
	text, err := c.requestOf(ctx, server, http.MethodGet, "/metrics", nil)
	if err != nil {
		return taken{}, err
	}
	t, err := readFigures(text)
	if err != nil {
		return taken{}, err
	}
	t.elsewhere = !onThisMachine(server)
	return t, nil
}

// readFigures finds the standard process metrics.
func readFigures(text []byte) (taken, error) {
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(bytes.NewReader(text))
	if err != nil {
		return taken{}, fmt.Errorf("reading the metrics: %w", err)
	}
	t := taken{at: time.Now()}
	for name, value := range map[string]*float64{
		"process_cpu_seconds_total": &t.seconds, "process_resident_memory_bytes": &t.memory, "go_sched_gomaxprocs_threads": &t.processors,
	} {
		all := families[name].GetMetric()
		if len(all) != 1 {
			return taken{}, fmt.Errorf("its metrics have no %s", name)
		}
		*value = all[0].GetCounter().GetValue() + all[0].GetGauge().GetValue() + all[0].GetUntyped().GetValue() // only one of the three is set
	}
	if t.memory /= 1 << 20; t.processors < 1 {
		return taken{}, errors.New("its metrics say that it has no processors")
	}
	for _, info := range families["lockstep_node_info"].GetMetric() {
		for _, label := range info.GetLabel() {
			if label.GetName() == "node" {
				t.name = label.GetValue()
			}
		}
	}
	return t, nil
}

// onThisMachine reports whether an address belongs to the machine that bench runs on.
func onThisMachine(server string) bool {
	base, err := client.BaseURL(server)
	if err != nil {
		return false
	}
	u, err := url.Parse(base)
	if err != nil {
		return false
	}
	there, err := net.LookupIP(u.Hostname())
	if err != nil {
		return false
	}
	here, err := net.InterfaceAddrs()
	if err != nil {
		return false
	}
	for _, ip := range there {
		if ip.IsLoopback() {
			return true
		}
		for _, address := range here {
			if own, ok := address.(*net.IPNet); ok && own.IP.Equal(ip) {
				return true
			}
		}
	}
	return false
}
