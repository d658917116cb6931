package main

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"lockstep/router/client"
)

// The inputs have several batches, with trees, cycles, orphans, and repeated keys and unique values.
func TestSlowADryRunCountsLikeTheImport(t *testing.T) {
	t.Parallel()
	const rows, document = 1000, `tables: {t: {key: [id], indexes: {by_mail: {columns: [mail], unique: true}},
  columns: {id: {type: int}, up: {type: int, optional: true, references: t}, mail: {type: int, optional: true}}}}`
	info := startOneNode(t)
	type counts struct {
		client.ImportCounts
		Rejected int
	}
	for seed := range uint64(4) {
		rng, group, flawed := rand.New(rand.NewPCG(seed, 1)), fmt.Sprint("g", seed), seed > 0
		run := func(input string, args ...string) (c counts) {
			var out, said strings.Builder
			cmd := exec.CommandContext(t.Context(), "lockstep", append(args, "--server", addresses(info), "-o", "json")...)
			cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(input), &out, &said
			if cmd.Run() != nil || json.Unmarshal([]byte(out.String()), &c) != nil {
				t.Fatalf("seed %d, %v: %s%s", seed, args, &out, &said)
			}
			return c
		}
		run("", "group", "create", group, "--copies", "1")
		run(document, "schema", "apply", group, "-")
		input := "id,up,mail\n"
		for _, id := range rng.Perm(rows) {
			up, mail := id/10*10+rng.IntN(10), id
			switch n := rng.IntN(100); {
			case !flawed:
			case n == 0:
				up = -1
			case n == 1:
				mail = rng.IntN(rows)
			case n == 2:
				id = rng.IntN(rows)
			}
			input += fmt.Sprintf("%d,%d,%d\n", id, up, mail)
		}
		if flawed {
			run("id\n5\n500\n900\n", "import", group, "t", "-")
		}
		args := append([]string{"import", group, "t", "-", "--rejects", filepath.Join(t.TempDir(), "bad.csv")}, [][]string{nil, {"--upsert"}, {"--skip-existing"}}[seed%3]...)
		if dry, got := run(input, append(args, "--dry-run")...), run(input, args...); dry != got || flawed != (got.Inserted < rows) {
			t.Errorf("seed %d: the dry run has %+v, and the import %+v", seed, dry, got)
		}
	}
}

// Each seat takes the number of the one before it, which another batch may have freed. Two are wrong.
func TestSlowADryRunKnowsWhatEarlierBatchesChange(t *testing.T) {
	t.Parallel()
	const document = `tables: {rooms: {key: [id], columns: {id: {type: int}}}, seats: {key: [id], indexes: {by_n: {columns: [n], unique: %t}},
  columns: {id: {type: int}, n: {type: int}, room: {type: int, references: rooms}}}}`
	info := startOneNode(t)
	var requests atomic.Int64
	counter := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		requests.Add(1)
		r.SetURL(&url.URL{Scheme: "http", Host: addresses(info)})
	}})
	defer counter.Close()
	run := func(input, args, want string) string {
		cmd := exec.CommandContext(t.Context(), "lockstep", append(strings.Fields(args), "--server", counter.Listener.Addr().String())...)
		cmd.Stdin, cmd.Dir = strings.NewReader(input), t.TempDir()
		out, err := cmd.CombinedOutput()
		if want == "" && err != nil || !strings.Contains(strings.Join(strings.Fields(string(out)), " "), want) {
			t.Errorf("%s: want %q, got %s", args, want, out)
		}
		return string(out)
	}
	before, after := "id,n,room\n", "id,n,room\n"
	for id := range 600 {
		before, after = before+fmt.Sprintf("%d,%d,1\n", id, id), after+fmt.Sprintf("%d,%d,1\n", id, id-1)
	}
	after += "600,-1,1\n601,5,1\n"
	for group, rows := range map[string]string{"source": after, "imported": before, "written": before, "empty": ""} {
		run("", "group create --copies 1 "+group, "")
		if run(fmt.Sprintf(document, group != "source"), "schema apply "+group+" -", ""); rows != "" {
			run("id\n1\n", "import "+group+" rooms -", "")
			run(rows, "import "+group+" seats -", "")
		}
	}
	var written struct{ Revision uint64 }
	decode(t, run("", "group get written -o json", ""), &written)
	for _, dry := range []string{" --dry-run", ""} {
		run(after+"602,599,9\n", "import imported seats - --upsert --rejects bad.csv"+dry, "0 inserted, 600 updated, 0 skipped, 3 rejected")
		run("", fmt.Sprint("group write-back source --to written --overwrite-until ", written.Revision, dry), "seats 0 0 600 0 2")
		requests.Store(0)
		if run("", "group write-back source --to empty"+dry, "seats 0 600 0 0 2"); requests.Load() > 100 {
			t.Errorf("write-back%s took %d requests", dry, requests.Load())
		}
	}
}
