package router

import (
	"strings"
	"testing"

	"lockstep/router/api"
)

// Unknown parameters are refused up front, with suggestions. A misspelled dry_run changes nothing.
func TestParametersWithoutEffectAreRefused(t *testing.T) {
	bank := newBank(t)
	bank.putSchema = func(api.SchemaPut) (api.SchemaResult, error) {
		t.Error("the schema was replaced")
		return api.SchemaResult{}, nil
	}
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}})
	c := clientOf(t, ln)
	const bankPath, rows = "/v1/groups/bank", "/v1/groups/bank/tables/accounts/rows"
	for request, says := range map[string]string{
		"PUT " + bankPath + "/schema?dryrun=true":           `\"dryrun\" is not a parameter of this request: did you mean dry_run?`,
		"PUT " + bankPath + "/schema?dry_run=yes%20please":  "dry_run: write true or false",
		"PUT " + bankPath + "/schema?dry_run":               "dry_run: write true or false",
		"PUT " + bankPath + "/schema?dry_run=0&dry_run=1":   "dry_run: it is given more than once",
		"PUT " + bankPath + "/schema?types=true":            "is not a parameter of this request, which takes dry_run, drops, breaks, language, update_time_zones and timeout; it is for GET schema",
		"DELETE " + bankPath + "?dry_run=true":              "which takes wait, drops, drops_up_to and timeout; it is for POST transactions, POST procedure, POST execute, PUT schema, PUT policy, PUT labels and PUT role",
		"DELETE " + bankPath + "?wait=":                     "wait: write true or false",
		"DELETE /v1/nodes/n1?force=perhaps":                 "force: write true or false",
		"GET " + bankPath + "/changes?form=0&follow=false":  "did you mean from?",
		"GET " + rows + "?order=desc":                       "which takes key, prefix, index, limit, after, raw, consistency, at_revision, min_revision, max_lag_ms and timeout",
		"GET " + rows + "?limit=abc":                        "limit: write a whole number from 1 to 1000",
		"GET " + rows + "?LIMIT=2":                          "did you mean limit?",
		"GET " + rows + "?limit=2&limit=3":                  "limit: it is given more than once",
		"GET " + rows + "?consistency=local&min_revision=3": "min_revision is for session",
		"GET " + rows + "?timeout=1&timeout=2":              "timeout: it is given more than once",
		"GET /v1/status?" + strings.Repeat("a1", 20) + "=1": `\"` + strings.Repeat("a1", 12) + `…\" is not a parameter`,
		"GET /v1/status?=1":                                 `\"\" is not a parameter`,
		"POST " + transactionsPath + "?ordered=true":        "ordered: it is for streams",
	} {
		method, path, _ := strings.Cut(request, " ")
		status, _, body := send(t, c, method, path, strings.Repeat(" ", 300_000)+"{}")
		if status != 400 || !strings.Contains(body, says) {
			t.Errorf("%s: %d %s; it should say %q", request, status, body, says)
		}
	}
	for _, request := range []string{
		"GET " + rows + "?_=1712345678&limit=1&timeout=5&_=2", "GET " + rows + "?prefix=a&prefix=b", "GET " + rows + "?key=alice&min_revision=2",
		"DELETE " + bankPath + "?wait=no", "GET /v1/status?timeout=2",
		"GET /healthz?verbose", "GET /readyz?verbose=1", "GET /metrics?target=a", "GET /openapi.yaml?v=2",
	} {
		method, path, _ := strings.Cut(request, " ")
		if status, _, body := send(t, c, method, path, ""); status != 200 && status != 202 {
			t.Errorf("%s: %d %s", request, status, body)
		}
	}
}
