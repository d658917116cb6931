package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// caller creates a token, and returns the cluster as that caller.
func (l ledgers) caller(name, role string, flags ...string) ledgers {
	l.Helper()
	l.token = strings.TrimSpace(l.run(append([]string{"token", "create", name, "--role", role}, flags...)...))
	return l
}

func (l ledgers) on(other ledgers) ledgers {
	l.servers = other.servers
	return l
}

// A cluster goes back to an earlier point, on nodes that its policies exclude, with an admin that has tight limits.
func TestSlowARestoreGivesNobodyMoreAccess(t *testing.T) {
	t.Parallel()
	admin, _ := newNodes(t, nil, "n1")
	ready(t, admin.servers)
	admin.create("1")
	applyRole := func(rules string) {
		admin.run("role", "apply", tempFile(t, "role.yaml", "{role: clerk, group: '*', "+rules+"}"))
	}
	applyRole("read: ['*']")
	for _, task := range []string{"copy", "primary"} {
		admin.run("policy", "apply", tempFile(t, "policy.yaml", fmt.Sprintf(`{policy: old-%s, task: %[1]s, require: ["node.name == 'n1'"]}`, task)))
	}
	today := strings.ToLower(time.Now().UTC().Format("Mon"))
	admin.run("group", "settings", "us", "last_copy=serve", "moves=manual", `update_windows=[{"deny": "updates", "days": "`+today+`"}]`)
	thief, clerk := admin.caller("thief", "writer"), admin.caller("clerk", "clerk")
	reader, owner := admin.caller("analyst", "reader"), admin.caller("owner", "admin@old*")
	limited := admin.caller("limited", "admin", "--rate", "2", "--max-bytes", "200")
	vault := t.TempDir()
	backUp := func() string {
		admin.run("cluster", "backup", "--out", vault)
		return time.Now().Format(time.RFC3339Nano)
	}
	backUp()
	admin.run("restore", filepath.Join(vault, "cluster-*", "system-*"), "--group", "old")
	at := backUp()

	admin.token = strings.TrimSpace(admin.run("auth", "enable"))
	admin.run("group", "fork", "old", "old-fork", "--with-history")
	exported := filepath.Join(t.TempDir(), "old.lockstep")
	admin.run("replay", "export", "old-fork", "--from-now", "--out", exported)
	admin.run("restore", exported, "--group", "old-again")
	const reserved = "only to admins of the cluster"
	for _, group := range []string{"old", "old-fork", "old-again"} {
		admin.says("thief", "sql", group, "select name from callers")
		for _, other := range []ledgers{reader, thief, clerk, owner} {
			other.fails(reserved, "sql", group, "select hash from callers")
		}
	}
	owner.fails(reserved, "group", "fork", "old", "old-mine", "--with-history")
	for _, r := range [][3]string{
		{"GET", "old/changes"}, {"GET", "old/export"}, {"GET", "old/schema"}, {"POST", "old/watch", "{}"},
		{"POST", "old/transactions", `{"id": "a", "body": "scan callers as all\nreturn all"}`},
		{"POST", "eu/transactions", `{"id": "b", "parts": [{"group": "old", "body": "scan callers as all\nreturn all"}]}`},
	} {
		status, text := request(t, r[0], admin.servers+"/v1/groups/"+r[1], r[2], "Authorization", "Bearer "+thief.token, "Content-Type", "application/json")
		if !strings.Contains(text, reserved) {
			t.Errorf("%s: %d %s", r[1], status, text)
		}
	}

	admin.run("token", "revoke", "thief", "--yes")
	applyRole("read: [accounts], call: [add]")
	admin.run("node", "token", "create")
	backUp()
	earlier, _ := filepath.Glob(filepath.Join(vault, "*", "*"))
	admin.run("token", "revoke", "limited", "--yes")
	backUp()

	fresh, nodes := newNodes(t, nil, "m1", "m2")
	restore := []string{"cluster", "restore", vault, "--at", at, "--yes"}
	fresh.says(`(?s)limited \S+ was revoked.*recovery\.token`, append(restore, "--plan")...)
	fresh.says(`(?s)5 tokens.*authentication is off.*undoes.*thief`, append(restore, "--plan", "--revive-access")...)

	// Only a later folder knows the last revocation, and the command names the earlier one.
	folder := filepath.Dir(earlier[0])
	former := filepath.Join(t.TempDir(), filepath.Base(folder))
	for _, to := range []string{former, former + "-7"} {
		if err := os.CopyFS(to, os.DirFS(folder)); err != nil {
			t.Fatal(err)
		}
	}
	points, _ := filepath.Glob(filepath.Join(former, "point-*"))
	if err := os.Remove(points[len(points)-1]); err != nil {
		t.Fatal(err)
	}
	fresh.says(`limited \S+ was revoked`, "cluster", "restore", former, "--plan")

	// If the newest catalog is damaged, the one before it counts.
	all, _ := filepath.Glob(filepath.Join(vault, "*", "*"))
	for _, name := range all {
		if !slices.Contains(earlier, name) && !strings.HasPrefix(filepath.Base(name), "point-") {
			writeFile(t, name, "damaged")
		}
	}
	fresh.fails("nothing was changed, because no node may store", restore...)
	limited.on(fresh).says(`(?s)can't be read.*thief \S+ was revoked.*old-copy requires`, append(restore, "--overrule-policy")...)
	thief.on(fresh).fails("revoked", "sql", "eu", "select * from accounts")
	clerk.on(fresh).run("sql", "eu", "select * from accounts")
	clerk.on(fresh).fails("seats", "sql", "eu", "select * from seats")
	clerk.on(fresh).fails("forbidden", "tx", "eu", "add", "id=a", "amount:=1")
	reader.on(fresh).fails(reserved, "sql", "old", "select hash from callers")
	limited.on(fresh).fails("too_large", "sql", "eu", "select '"+strings.Repeat("x", 200)+"'")

	// The handbook's remedy works with the token of a node that isn't listed first.
	args := nodes[1].cmd.Args
	fresh.token = strings.TrimSpace(string(readFile(t, filepath.Join(args[slices.Index(args, "--data")+1], "recovery.token"))))
	fresh.caller("root", "admin").says("Nodes need a token", "node", "token", "list")
	fresh.on(admin).fails("only at its own node", "token", "list")
}

// A volume goes back to a snapshot, like a clone's. The abandoned history is restored, in two runs.
func TestSlowARestoreTellsRevokedTokensFromUnknownOnes(t *testing.T) {
	t.Parallel()
	admin, nodes := newNodes(t, nil, "n1")
	ready(t, admin.servers)
	node, args := nodes[0], nodes[0].cmd.Args
	data, snapshot := slices.Index(args, "--data")+1, t.TempDir()
	start := func() {
		node = beginCommand(t, command(t, args[slices.Index(args, "serve"):]...))
		ready(t, admin.servers)
	}
	applyRole := func(name, tables string) {
		admin.run("role", "apply", tempFile(t, "role.yaml", "{role: "+name+", group: eu, read: ["+tables+"]}"))
	}
	admin.create("1")
	admin.token = strings.TrimSpace(admin.run("auth", "enable"))
	admin.run("policy", "apply", tempFile(t, "policy.yaml", `{policy: old-nodes, task: copy, require: ["node.name == 'n1'"]}`))
	applyRole("widened", "accounts")
	clerk := admin.caller("clerk", "widened", "--max-bytes", "10")
	leaver, thief := admin.caller("leaver", "admin"), admin.caller("thief", "reader")
	admin.caller("revenant", "reader")
	node.end(syscall.SIGTERM)
	if err := os.CopyFS(snapshot, os.DirFS(args[data])); err != nil {
		t.Fatal(err)
	}

	start()
	admin.run("token", "revoke", "revenant", "--yes")
	applyRole("young", "seats")
	applyRole("widened", "accounts, seats")
	app := admin.caller("app", "young")
	admin.run("token", "limit", "clerk", "--max-bytes", "0")
	vault := t.TempDir()
	admin.run("cluster", "backup", "--out", vault)
	folders, _ := filepath.Glob(filepath.Join(vault, "cluster-*"))
	node.end(syscall.SIGTERM)

	args[data] = snapshot
	start()
	admin.run("token", "revoke", "thief", "--yes")
	admin.caller("newcomer", "reader")
	admin.run("cluster", "backup", "--out", vault)

	fresh, _ := newNodes(t, nil, "m1")
	ready(t, fresh.servers)
	fresh.says(`access:\n  the token revenant \S+ was revoked\nThey`, "cluster", "restore", vault, "--plan") // the snapshot has brought it back
	proxy := fresh.proxyThatDrops("us")
	leaver.on(ledgers{servers: proxy}).fails("repeat the command", "cluster", "restore", folders[0], "--yes", "--overrule-policy")
	admin.on(fresh).fails("old-nodes", "group", "create", "other", "--copies", "1")

	admin.run("token", "revoke", "leaver", "--yes")
	admin.run("cluster", "backup", "--out", vault)
	leaver.on(fresh).says(`(?s)leaver \S+ was revoked.*a clone's`, "cluster", "restore", folders[0], "--overrule-policy")
	for _, revoked := range []ledgers{thief, leaver} {
		revoked.on(fresh).fails("revoked", "sql", "eu", "select * from seats")
	}
	for _, kept := range []ledgers{app, clerk} {
		kept.on(fresh).run("sql", "eu", "select * from seats")
	}
}

func TestANodeOutlivesTheReaderOfItsLog(t *testing.T) {
	t.Parallel()
	reader, log, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	reader.Close()
	address := freeAddress(t)
	node := &process{t: t, cmd: command(t, "serve", "--name", "n1", "--data", t.TempDir(), "--http", address, "--raft", freeAddress(t), "--bootstrap")}
	node.cmd.Stderr = log
	if err := node.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer node.end(syscall.SIGKILL)
	ready(t, address)
	must(t, "group", "create", "g", "--copies", "1", "--server", address, "--timeout", patience.String())
	if code := node.end(syscall.SIGTERM); code != 0 {
		t.Errorf("the node ended with %d", code)
	}
}
