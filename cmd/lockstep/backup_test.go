package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
	"lockstep/router/testkit/s3store"
	"lockstep/txlog/testkit/wait"
)

// s3 serves a store. An upload never arrives if lost says so. Each download is cut
// after a kilobyte.
func s3(t *testing.T, inner http.Handler, lost func() bool) (address string) {
	server := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && lost() {
			panic(http.ErrAbortHandler)
		}
		if r.Method == http.MethodGet && strings.HasSuffix(r.URL.Path, ".lockstep") {
			w = s3store.Cut(w, 1000)
		}
		inner.ServeHTTP(w, r)
	})
	return server.URL
}

// Encrypted, incremental backups to S3 resume after a kill and can be verified and restored. No
// secret appears in the log.
func TestSlowEncryptedBackupsInABucket(t *testing.T) {
	t.Run("Memory", func(t *testing.T) {
		encryptedBackupsIn(t, s3store.Memory(t, "vault"), func(address string) map[string]string {
			return map[string]string{"AWS_ACCESS_KEY_ID": s3store.KeyID, "AWS_SECRET_ACCESS_KEY": s3store.Secret, "AWS_ENDPOINT_URL": address, "AWS_REGION": "eu-1"}
		})
	})
	t.Run("SeaweedFS", func(t *testing.T) {
		inner := s3store.SeaweedFS(t, "vault")
		keys := tempFile(t, "keys", "[default]\naws_access_key_id = "+s3store.KeyID+"\naws_secret_access_key = "+s3store.Secret+"\n")
		behind := http.StripPrefix("/store", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r.Header.Set("X-Forwarded-Prefix", "/store")
			inner.ServeHTTP(w, r)
		}))
		encryptedBackupsIn(t, behind, func(address string) map[string]string {
			return map[string]string{"LOCKSTEP_BACKUP_ENDPOINT": address + "/store", "LOCKSTEP_BACKUP_CREDENTIALS": keys}
		})
	})
}

func encryptedBackupsIn(t *testing.T, store http.Handler, settings func(address string) map[string]string) {
	dir := t.TempDir()
	data, key := filepath.Join(dir, "cluster"), filepath.Join(dir, "backup.key")
	secret := must(t, "backup", "key")
	writeFile(t, key, secret)
	sending, hold := make(chan struct{}), make(chan struct{})
	var first atomic.Bool
	address := s3(t, store, func() bool {
		if first.CompareAndSwap(false, true) {
			close(sending)
			<-hold
			return true
		}
		return false
	})
	variables := settings(address)
	variables["LOCKSTEP_BACKUP_DIR"], variables["LOCKSTEP_BACKUP_WHOLE"] = "s3://vault/bank", "1h"
	variables["LOCKSTEP_BACKUP_CLUSTER"] = "never"
	variables["LOCKSTEP_BACKUP_RECIPIENTS"] = regexp.MustCompile(`age1\w+`).FindString(secret)
	for name, value := range variables {
		t.Setenv(name, value)
	}
	_, info := startDev(t, "--nodes", "1", "--copies", "1", "--data", data, "--port", fmt.Sprint(freePort(t, 1)))
	run := func(args ...string) string { return must(t, append(args, "--server", info.Nodes[0].HTTP)...) }
	made := func() (r struct {
		Result struct{ File, Log string }
	}) {
		decode(t, run("task", "run", "backup", "--group", "bank", "-o", "json"), &r)
		return r
	}
	for _, owner := range []string{"alice", "bob"} {
		run("tx", "bank", "open", "id="+owner, "owner="+owner, "balance:=100")
	}

	// Kill the node while it uploads its first backup.
	ended := make(chan int, 1)
	go func() {
		code, _, _ := outcome(t, "task", "run", "backup", "--group", "bank", "--timeout", "1s", "--server", info.Nodes[0].HTTP)
		ended <- code
	}()
	<-sending
	kill(t, info.Nodes[0].PID)
	close(hold)
	if code := <-ended; code == 0 {
		t.Error("the backup succeeded although its node was killed")
	}
	if code, out, _ := outcome(t, "backup", "verify", "--quick", "s3://vault/bank/*"); code == 0 {
		t.Errorf("want no backups, got %s", out)
	}
	must(t, "dev", "restart", "n1", "--data", data)

	// The node uploads the interrupted backup, then the log since.
	run("tx", "bank", "transfer", "from=alice", "to=bob", "amount:=30")
	if r := made(); r.Result.Log == "" || r.Result.File != "" {
		t.Errorf("the next run returned %+v", r)
	}
	run("tx", "bank", "transfer", "from=alice", "to=bob", "amount:=30")
	made()
	if out := run("backup", "list", "bank"); strings.Count(out, "s3://vault/bank/bank-") != 3 || strings.Count(out, "whole") != 1 || strings.Contains(out, address) {
		t.Errorf("unexpected backups:\n%s", out)
	}
	if left, _ := filepath.Glob(filepath.Join(data, "n1", "sending", "*")); len(left) > 0 {
		t.Errorf("files left on the node: %v", left)
	}
	if out := must(t, "backup", "verify", "--quick", "s3://vault/bank/bank-*", "--identity", key); strings.Count(out, "s3://vault/bank/bank-") != 3 {
		t.Errorf("the bucket has\n%s", out)
	}
	if code, _, errs := outcome(t, "backup", "verify", "--quick", "s3://vault/bank/bank-*"); code != cli.ExitRefused || !strings.Contains(errs, "--identity") {
		t.Errorf("without the key: %d %s", code, errs)
	}
	run("restore", "s3://vault/bank/bank-*", "--identity", key, "--group", "then", "--at", "4")
	run("restore", "s3://vault/bank/bank-*", "--identity", key, "--group", "last")
	for group, balance := range map[string]string{"then": "70", "last": "40"} {
		if out := run("query", group, `{"steps": [{"get": {"table": "accounts", "key": ["'alice'"], "as": "a"}}], "return": "a.balance"}`); !strings.Contains(out, balance) {
			t.Errorf("in %s alice has %s, not %s", group, out, balance)
		}
	}
	said, err := os.ReadFile(filepath.Join(data, "n1.log"))
	if err != nil || bytes.Contains(said, []byte(s3store.Secret)) {
		t.Errorf("the node's log contains the password or can't be read: %v", err)
	}
}

// A cut that is taken during transfers restores all of each transfer or nothing.
func TestSlowACutKeepsTheTotal(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	env := []string{"LOCKSTEP_BACKUP_DIR=" + filepath.Join(dir, "backup"), "LOCKSTEP_BACKUP_CLUSTER=never"}
	_, info := startDevWith(t, env, "--nodes", "1", "--copies", "1", "--data", filepath.Join(dir, "cluster"), "--port", fmt.Sprint(freePort(t, 1)))
	server := "--server=" + info.Nodes[0].HTTP
	const each = 1_000_000
	must(t, "tx", "bank", "open", "id=a", "owner=A", fmt.Sprint("balance:=", each), server)
	must(t, "group", "fork", "bank", "us", "--with-history", server)
	cl := connect(t, info.Nodes[0].HTTP)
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
	must(t, "backup", "cut", "bank", "us", "--out", file, server)
	stop()

	all := filepath.Join(dir, "backup", "*")
	for want, args := range map[string][]string{
		"there is a group bank":   {all},
		"its backups are missing": {filepath.Join(dir, "backup", "bank-*"), "--suffix", "-cut"},
		"but the cut is at":       {filepath.Join(dir, "backup", "*[0-9].lockstep"), "--suffix", "-cut"},
	} {
		if code, _, errs := outcome(t, append([]string{"restore", "--cut", file, server}, args...)...); code == 0 || !strings.Contains(errs, want) {
			t.Errorf("%v: got %d %s, want %q", args, code, errs, want)
		}
	}
	must(t, "restore", all, "--cut", file, "--suffix", "-cut", server)
	if out := must(t, "group", "repair", "us-cut", "--apply", server); out != "No part is known to be missing.\n" {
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

// Restore, fork and backup verify work from the command line. A killed restore leaves nothing
// behind.
func TestBackupCommands(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	data := filepath.Join(dir, "cluster")
	_, info := startDev(t, "--nodes", "1", "--copies", "1", "--data", data, "--port", fmt.Sprint(freePort(t, 1)))
	at := []string{"--server", info.Nodes[0].HTTP}
	run := func(args ...string) string { return must(t, append(args, at...)...) }
	for _, owner := range []string{"alice", "bob"} {
		run("tx", "bank", "open", "id="+owner, "owner="+owner, "balance:=100")
	}
	run("tx", "bank", "transfer", "from=alice", "to=bob", "amount:=30")
	backup := filepath.Join(dir, "bank.lockstep")
	run("replay", "export", "bank", "--out", backup)
	run("tx", "bank", "transfer", "from=alice", "to=bob", "amount:=30")
	if out := must(t, "backup", "verify", backup); !strings.Contains(out, "equal") {
		t.Errorf("verified:\n%s", out)
	}
	raw := readFile(t, backup)
	damaged := filepath.Join(dir, "damaged.lockstep")
	if err := os.WriteFile(damaged, append(bytes.Clone(raw[:len(raw)/2]), raw[len(raw)/2+1:]...), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"backup", "verify", "--quick", damaged}, append([]string{"restore", damaged, "--group", "copy"}, at...)} {
		if code, _, errs := outcome(t, args...); code != cli.ExitRefused || !strings.Contains(errs, "begins at byte") {
			t.Errorf("%v: %d %s", args, code, errs)
		}
	}

	// Kill the node after half of the upload.
	more, rest := io.Pipe()
	defer rest.Close()
	ended := make(chan error, 1)
	go func() {
		rs, err := http.Post("http://"+info.Nodes[0].HTTP+"/v1/groups/copy/restore", "", io.MultiReader(bytes.NewReader(raw[:len(raw)/2]), more))
		if err == nil {
			rs.Body.Close()
			err = fmt.Errorf("answered with %s", rs.Status)
		}
		ended <- err
	}()
	left := func() []string {
		found, _ := filepath.Glob(filepath.Join(data, "*", "restores", "*"))
		return found
	}
	wait.Until(t, "a restore is under way", func() ([]string, bool) { now := left(); return now, len(now) == 1 })
	kill(t, info.Nodes[0].PID)
	rest.Close()
	<-ended
	must(t, "dev", "restart", "n1", "--data", data)
	wait.Until(t, "the temporary files are gone", func() ([]string, bool) { now := left(); return now, len(now) == 0 })

	if out := run("restore", backup, "--group", "copy"); !strings.Contains(out, "copy, as bank was at revision") {
		t.Errorf("restored:\n%s", out)
	}
	run("group", "fork", "bank", "trial", "--with-history")
	for group, balance := range map[string]string{"bank": "40", "copy": "70", "trial": "40"} {
		if out := run("query", group, `{"steps": [{"get": {"table": "accounts", "key": ["'alice'"], "as": "a"}}], "return": "a.balance"}`); !strings.Contains(out, balance) {
			t.Errorf("in %s alice has %s, not %s", group, out, balance)
		}
	}
}
