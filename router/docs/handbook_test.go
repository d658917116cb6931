package docs

import (
	"os"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// Each alert has a handbook section, and its runbook_url points to it on a node that Prometheus can
// reach.
func TestEveryAlertHasItsSection(t *testing.T) {
	text, err := os.ReadFile("../../testdata/monitoring/alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var file struct {
		Groups []struct {
			Rules []struct {
				Alert       string
				Annotations map[string]string
			}
		}
	}
	if err := yaml.Unmarshal(text, &file); err != nil {
		t.Fatal(err)
	}
	known := map[string]bool{}
	for _, g := range file.Groups {
		for _, r := range g.Rules {
			known[r.Alert] = true
			if _, ok := Section(r.Alert); !ok {
				t.Errorf("the handbook has no section for the alert %s", r.Alert)
			}
			if url := r.Annotations["runbook_url"]; !strings.HasSuffix(url, "}}/alerts/"+r.Alert) {
				t.Errorf("%s: runbook_url is %q, and does not lead to its section", r.Alert, url)
			}
		}
	}
	for _, h := range heading.FindAllStringSubmatch(handbook, -1) {
		if strings.HasPrefix(h[2], "Lockstep") && !known[h[2]] {
			t.Errorf("there is no alert %s", h[2])
		}
	}
}

func TestASectionBringsWhatItRefersTo(t *testing.T) {
	text, ok := Section("no_quorum")
	if !ok || !strings.Contains(text, "See whether they run") || strings.Contains(text, "](#") || strings.Contains(text, "<!--") {
		t.Errorf("%v\n%s", ok, text)
	}
	if _, ok := Section("no_such_thing"); ok {
		t.Error("found a section that doesn't exist")
	}
}
