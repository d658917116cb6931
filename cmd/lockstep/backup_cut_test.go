package main

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"lockstep/router/client"
	"lockstep/txlog/testkit/wait"
)

// A cut that is taken during transfers restores all of each transfer or nothing.
func TestACutKeepsTheTotal(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("LOCKSTEP_BACKUP_DIR", filepath.Join(dir, "backup"))
	_, info := startDev(t, "--nodes", "1", "--copies", "1", "--data", filepath.Join(dir, "cluster"), "--port", fmt.Sprint(freePort(t, 1)))
	t.Setenv("LOCKSTEP_SERVER", info.Nodes[0].HTTP)
	const each = 1_000_000
	must(t, "tx", "bank", "open", "id=a", "owner=A", fmt.Sprint("balance:=", each))
	must(t, "group", "fork", "bank", "us")
	cl, err := client.New(client.Config{Servers: []string{info.Nodes[0].HTTP}})
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	add := func(group string, amount int) client.Part {
		return client.Part{Group: group, Steps: json.RawMessage(fmt.Sprintf(`[{"update": {"table": "accounts", "key": ["'a'"], "set": {"balance": "row.balance + %d"}}}]`, amount))}
	}
	ctx, stop := context.WithCancel(t.Context())
	var load sync.WaitGroup
	defer load.Wait()
	defer stop()
	var sent atomic.Int64
	load.Go(func() {
		for ctx.Err() == nil {
			if _, err := cl.TransactAcross(ctx, "us", client.Across{Parts: []client.Part{add("bank", -1), add("us", 1)}}); err == nil {
				sent.Add(1)
			}
		}
	})
	wait.Until(t, "transfers commit", func() (int64, bool) { return sent.Load(), sent.Load() > 3 })
	file := filepath.Join(dir, "cut.json")
	must(t, "backup", "cut", "bank", "us", "--out", file)
	stop()

	all := filepath.Join(dir, "backup", "*")
	for want, args := range map[string][]string{
		"there is a group bank":   {all},
		"its backups are missing": {filepath.Join(dir, "backup", "bank-*"), "--suffix", "-cut"},
		"but the cut is at":       {filepath.Join(dir, "backup", "*[0-9].lockstep"), "--suffix", "-cut"},
	} {
		if code, _, errs := outcome(t, append([]string{"restore", "--cut", file}, args...)...); code == 0 || !strings.Contains(errs, want) {
			t.Errorf("%v: got %d %s, want %q", args, code, errs, want)
		}
	}
	must(t, "restore", all, "--cut", file, "--suffix", "-cut")
	if out := must(t, "group", "repair", "us-cut", "--apply"); out != "No part is known to be missing.\n" {
		t.Errorf("a restored group needs repair: %s", out)
	}
	// The barriers are gone, or this would be held.
	if _, err := cl.TransactAcross(t.Context(), "us-cut", client.Across{Parts: []client.Part{add("bank-cut", -1), add("us-cut", 1)}}); err != nil {
		t.Fatal(err)
	}
	balance := func(group string) (n int) {
		r, err := cl.Query(t.Context(), group, []byte(`{"steps": [{"get": {"table": "accounts", "key": ["'a'"], "as": "a"}}], "return": "a.balance"}`), client.ReadOptions{})
		if err == nil {
			err = json.Unmarshal(r.Result, &n)
		}
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	if from, to := balance("bank-cut"), balance("us-cut"); from+to != 2*each || to <= each+4 {
		t.Errorf("the restored balances are %d and %d", from, to)
	}
}
