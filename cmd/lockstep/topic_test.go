package main

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"lockstep/cmd/lockstep/cli"
)

func TestTopicCommands(t *testing.T) {
	t.Parallel()
	info := startOneNode(t, "--group", "jobs", "--schema", project+"/testdata/jobs/schema.yaml")
	testscript.Run(t, testscript.Params{
		Dir: "testdata/topics", RequireExplicitExec: true,
		Cmds:  map[string]func(*testscript.TestScript, bool, []string){"exits": exits},
		Setup: useServers(addresses(info)),
	})
}

func TestCommandsForDeadMessages(t *testing.T) {
	var posted string
	s := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		switch body, _ := io.ReadAll(r.Body); {
		case strings.Contains(r.URL.Path, "/none"):
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusNotFound)
			fmt.Fprint(w, `{"status": 404, "code": "unknown_consumer"}`)
		case r.Method == http.MethodPost:
			posted += string(body)
			fmt.Fprint(w, `{}`)
		default:
			fmt.Fprintf(w, `{"total": 2, "more": %t, "messages": [{"offset": 4, "id": "old", "value": 1, "dead": {"reason": ""}},
				{"offset": 7, "id": "new", "key": "k", "value": 2, "dead": {"attempts": 3, "reason": %q}}]}`, r.FormValue("limit") == "2", r.URL.RawQuery)
		}
	})
	for _, c := range []struct {
		line, answer  string
		code          int
		shown, posted string
	}{
		{"dead g t c", "", cli.ExitDone, `4 +old +- +- +- +1\n7 +new +k +3 +limit=100&offset=0 +2\n$`, ""},
		{"dead g t c --offset 3 --limit 2", "", cli.ExitDone, `limit=2&offset=3 +2\n.*continue with --offset 8`, ""},
		{"discard g t c 7 4 7", "c", cli.ExitDone, `(?s)at the offsets 4, 7; nothing is deleted unless all of them are dead\n.*count +2`, `{"offsets":[4,7]}`},
		{"discard g t c 7", "no", cli.ExitUsage, "(?s)the one at offset 7, if it is dead\n.*nothing was done", ""},
		{"discard g t c --all", "c", cli.ExitDone, `(?s)all 2.*count +2`, `{"offsets":[4,7]}`},
		{"discard g t none 7", "no", cli.ExitRefused, "unknown_consumer", ""},
		{"discard g t none --all", "no", cli.ExitRefused, "unknown_consumer", ""},
		{"discard g t c 7 --all", "c", cli.ExitUsage, "either offsets or --all", ""},
		{"discard g t c", "c", cli.ExitUsage, "either offsets or --all", ""},
		{"discard g t c old", "c", cli.ExitUsage, `"old" is no offset`, ""},
	} {
		posted = ""
		code, shown := typed(t, c.answer, strings.Fields("consumer "+c.line+" --server "+s.URL)...)
		if code != c.code || !regexp.MustCompile(c.shown).MatchString(shown) || posted != c.posted {
			t.Errorf("%s: exit code %d, posted %s\n%s", c.line, code, posted, shown)
		}
	}
}

func TestDiscardingAllSparesMessagesThatDieMeanwhile(t *testing.T) {
	t.Parallel()
	const discardStep = 1000 // as in commands/services, so that the discard needs two pages
	const counted = discardStep + 2
	info := startOneNode(t)
	shop := shopAt(t, info)
	lines := strings.NewReader(strings.Repeat(`{"value": 1}`+"\n", counted+2))
	var said bytes.Buffer
	if execute([]string{"topic", "append", "shop", "orders", "--file", "-", "--server", addresses(info)}, lines, &said, &said) != cli.ExitDone {
		t.Fatal(&said)
	}
	for name, flag := range map[string]string{"asked": "--yes=false", "unasked": "--yes"} {
		path := "orders/consumers/" + name
		shop("PUT", path, `{"attempts": 1, "lease": "1h"}`)
		receive := func(n int) string {
			got := shop("POST", path+"/receive", fmt.Sprintf(`{"max": %d}`, n))
			return strings.Join(regexp.MustCompile(`"orders:[^"]*"`).FindAllString(got, -1), ",")
		}
		fail := func(receipts string) { shop("POST", path+"/retry", `{"receipts": [`+receipts+`]}`) }
		first := receive(1)
		fail(receive(discardStep))
		fail(receive(counted - discardStep))
		last := receive(1)

		proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: info.Nodes[0].HTTP})
		proxy.Transport = &http.Transport{DisableKeepAlives: true}
		afterCount := sync.OnceFunc(func() {
			shop("POST", path+"/redrive", `{"max": 1}`)
			fail(first + "," + last)
		})
		proxy.ModifyResponse = func(rs *http.Response) error {
			if strings.HasSuffix(rs.Request.URL.Path, "/dead") {
				afterCount()
			}
			return nil
		}
		server := httptest.NewServer(proxy)
		said.Reset()
		code := execute([]string{"consumer", "discard", "shop", "orders", name, "--all", flag, "-o", "json", "--server", server.URL}, strings.NewReader(""), &said, &said)
		server.Close()
		asked := strings.Contains(said.String(), fmt.Sprint("all ", counted))
		if code != cli.ExitDone || asked != (name == "asked") || !strings.Contains(said.String(), fmt.Sprintf(`{"count":%d}`, counted-1)) {
			t.Errorf("%s: exit code %d: %s", name, code, &said)
		}
		left := regexp.MustCompile(`"offset":\d+`).FindAllString(shop("GET", path+"/dead", ""), -1)
		if got, want := fmt.Sprint(left), fmt.Sprintf(`["offset":0 "offset":%d]`, counted+1); got != want {
			t.Errorf("%s: %s are left, want %s", name, got, want)
		}
	}
}

func TestReadingAcrossABreakOfOffsetsNamesTheFlag(t *testing.T) {
	server := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("offset") == "4" {
			w.Header().Set("Content-Type", "application/x-ndjson")
			fmt.Fprintln(w, `{"id": "m", "offset": 4, "revision": 9, "value": 1}`)
			return
		}
		refusal(w, http.StatusConflict, "unknown_revision", "read the messages since that break with from=7")
	})
	var shown strings.Builder
	code := execute([]string{"topic", "read", "g", "q", "--offset", "4", "--follow", "--server", server.URL}, nil, &shown, &shown)
	if text := shown.String(); code != cli.ExitRefused || !strings.HasPrefix(text, "4  ") || !strings.HasSuffix(text, "with --from=7\n") {
		t.Errorf("exit code %d\n%s", code, text)
	}
}
