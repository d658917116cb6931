package router

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"lockstep/router/callers"
)

// longList is a value with so many marks that its document needs a share of the parseGate.
var longList = "[" + strings.Repeat("1,", 10_000) + "1]"

func TestLargeDocumentsWaitForMemoryOnEveryRoute(t *testing.T) {
	s, address := startLoopback(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": newBank(t)}}, func(c *Config) { c.ParseBytes = 1 << 20 })
	post := func(path, kind, body string) string {
		_, text := sendTo(t, http.DefaultClient, "POST", "http://"+address+"/v1/groups/bank"+path, strings.NewReader(body), "Content-Type", kind)
		return text
	}
	const noMemory = "no memory to read the document"
	large := `{"params": ` + longList + "}\n"
	requests := [][2]string{{"/transactions", "application/x-ndjson"}}
	for _, path := range []string{"/transactions", "/query", "/sql", "/execute", "/evaluate", "/dry-run", "/watch"} {
		requests = append(requests, [2]string{path, "application/json"})
	}

	if err := s.parsing.free.Acquire(t.Context(), s.parsing.bytes); err != nil {
		t.Fatal(err)
	}
	for _, r := range requests {
		if text := post(r[0]+"?timeout=0.05", r[1], large); !strings.Contains(text, noMemory) {
			t.Errorf("%v while another document has the memory: %s", r, text)
		}
	}
	if text := post("/transactions", "application/json", oneTransfer); !strings.Contains(text, `"committed"`) {
		t.Errorf("a small document meanwhile: %s", text)
	}
	s.parsing.free.Release(s.parsing.bytes)

	// Each needs all the memory, so the one before it must have given that back.
	for _, r := range requests[:3] {
		if text := post(r[0]+"?timeout=2", r[1], large); !strings.Contains(text, `"malformed"`) {
			t.Errorf("%v afterwards: %s", r, text)
		}
	}
}

func TestADocumentThatIsRefusedHasCostItsCaller(t *testing.T) {
	uncompilable := fmt.Sprintf(`{"steps": [], "return": "nonsense%s"}`, strings.Repeat(" + 1", 100))
	for _, body := range []string{`{"params": ` + longList + "}", uncompilable} {
		ask := limitedCaller(t, newBank(t), callers.Limits{Cost: 100})
		first, _ := ask("POST", transactionsPath, "application/json", strings.NewReader(body))
		second, text := ask("POST", transactionsPath, "application/json", strings.NewReader(body))
		if first.StatusCode == http.StatusTooManyRequests || second.StatusCode != http.StatusTooManyRequests {
			t.Errorf("%.40s gets %d, and then %d: %s", body, first.StatusCode, second.StatusCode, text)
		}
	}
}

func TestAShareEndsByItself(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		s, _ := startServer(t, &fakeCluster{}, func(c *Config) { c.ParseBytes = 1 << 20 })
		for range 2 { // the first is never released
			if _, p := s.admitDocument(nil, []byte(longList), time.Now().Add(2*longestParse)); p != nil {
				t.Fatal(p)
			}
		}
	})
}
