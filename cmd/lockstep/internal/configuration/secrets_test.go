package configuration

import "testing"

func TestAnExportAsksOnlyAboutDoubtfulValues(t *testing.T) {
	ordinary := []string{"", "https://billing2.example.org:8443/", "Bearer ${billing2026}"}
	for _, text := range ordinary {
		if isDoubtful(text) {
			t.Errorf("a script can't export %s", text)
		}
	}
	for _, text := range []string{"hunter2", "swordfish", "4711", "-pS3cr3t!x", "https://chat.example.org/hooks/T01AB2CD3/xKqPzRw", "ann:Summer2026 ${key}"} {
		if !isDoubtful(text) {
			t.Errorf("%s is written unasked", text)
		}
	}
}
