package node_test

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"

	"lockstep/engine/entry"
	"lockstep/router/client"
	"lockstep/router/node"
	"lockstep/router/order"
	"lockstep/txlog/testkit/wait"
)

func (n sqlNode) expectTable(path, accept string, status int, want string) {
	n.tb.Helper()
	rs, err := n.send(n.tb.Context(), "GET", "groups/g/tables/"+path, accept, "")
	n.check(err)
	defer rs.Body.Close()
	text, err := io.ReadAll(rs.Body)
	if err != nil || rs.StatusCode != status || !strings.Contains(string(text), want) ||
		status == 200 && (string(text) != want || rs.Header.Get("Lockstep-Revision") == "") {
		n.tb.Errorf("%s as %q at %s: %d %.400q, %v; want %d %.400q", path, accept, n.Name(), rs.StatusCode, text, err, status, want)
	}
}

func (n sqlNode) addNote(id int, owner string) {
	n.do("POST", "groups/g/transactions", fmt.Sprintf(`{"procedure": "add", "params": {"id": %d, "owner": %q, "doc": -1}}`, id, owner))
}

func TestTableStreams(t *testing.T) {
	t.Parallel()
	const (
		header = "id,doc,owner\r\n"
		anns   = `1,"{""a"":1}",ann` + "\r\n"
		others = `2,"""x""",""` + "\r\n3,7,\"b,\n\"\r\n"
	)
	nodes := sqlCluster(t, 2, 1)
	admin, long := nodes[0], strings.Repeat("x", 100_000)
	admin.addNote(-1, "=1")
	admin.addNote(0, long)
	for _, n := range nodes {
		n.expectTable("notes/rows", "text/csv", 200, header+"-1,-1,'=1\r\n0,-1,"+long+"\r\n"+anns+others)
		n.expectTable("notes/rows?prefix=-1&raw=true", "text/csv", 200, header+"-1,-1,=1\r\n")
		n.expectTable("notes/rows?at_revision=2", ndjson, 200, `{"_revision":2,"id":1,"doc":{"a":1},"owner":"ann"}`+"\n")
		n.expectTable("secrets/rows", ndjson, 200, "")
		n.expectTable("missing/rows", ndjson, 404, "unknown_table")
		n.expectTable("notes/rows?index=x", ndjson, 400, "has no index")
		n.expectTable("notes/rows?limit=1", ndjson, 400, "application/json")
		n.expectTable("notes/rows?raw=true", "", 400, "text/csv")
		n.expect("", "text/csv", "select id, owner from notes limit 1", 200, "-1,'=1")
		n.expect("?raw=true", "text/csv", "select id, owner from notes limit 1", 200, "-1,=1")
		for range 10 { // more than may run at once
			rs, err := n.send(t.Context(), "HEAD", "groups/g/tables/notes/rows", ndjson, "")
			n.check(err)
			if rs.Body.Close(); rs.StatusCode != 200 {
				t.Fatalf("HEAD: %s", rs.Status)
			}
		}
	}
	var made struct{ Token string }
	admin.check(json.Unmarshal([]byte(admin.do("POST", "auth/tokens", `{"name": "admin", "roles": ["admin"]}`)), &made))
	admin.token = made.Token
	wait.Works(t, func() error { _, err := admin.try("PUT", "auth", `{"enabled": true}`); return err })
	admin.do("PUT", "roles/own", "role: own\ngroup: g\nread: [{table: notes, when: 'row.owner == caller.name'}]")
	admin.check(json.Unmarshal([]byte(admin.do("POST", "auth/tokens", `{"name": "ann", "roles": ["own"]}`)), &made))
	for _, n := range nodes {
		n.token = made.Token
		wait.Works(t, func() error { _, err := n.try("GET", "groups/g/tables/notes/rows", ""); return err })
		n.expectTable("notes/rows", "text/csv", 200, header+anns)
		n.expectTable("secrets/rows", "text/csv", 403, "forbidden")
	}
}

func TestSlowTableStreamOutlivesItsNode(t *testing.T) {
	t.Parallel()
	const added = 40 // more than the connection buffers
	nodes := sqlCluster(t, 2, 1)
	for i := range added {
		nodes[0].addNote(4+i, strings.Repeat("x", 400_000))
	}
	cl, err := client.New(client.Config{Servers: []string{nodes[1].HTTPAddr(), nodes[0].HTTPAddr()}, Timeout: wait.Patience})
	nodes[0].check(err)
	defer cl.Close()
	rows, err := cl.StreamTable(t.Context(), "g", "notes", client.TableOptions{})
	nodes[0].check(err)
	defer rows.Close()
	nodes[0].addNote(0, "too late")
	nodes[1].stop()
	count := 0
	for rows.Next() {
		if count++; !strings.Contains(string(rows.Row()), fmt.Sprintf(`"id":%d,`, count)) {
			t.Fatalf("row %d is %.60s", count, rows.Row())
		}
	}
	if rows.Err() != nil || count != 3+added {
		t.Errorf("got %d rows, %v", count, rows.Err())
	}
}

// secondPerFeedEntry lets each feed entry age the change feed by a second.
func secondPerFeedEntry(cfg *node.Config) {
	var millis uint64
	node.Plant(cfg, "g", func(cmd []byte) []byte {
		if entry.KindOf(cmd) != entry.KindFeed {
			return cmd
		}
		const proposerEnd = 10 // the sequence number and the time follow
		_, size := binary.Uvarint(cmd[proposerEnd:])
		millis += 1000
		return binary.AppendUvarint(cmd[:proposerEnd+size], millis)
	})
}

// n1 and n2 each pin another revision, and n3 has no copy.
func TestSlowTableStreamsOutlastTheFeed(t *testing.T) {
	t.Parallel()
	nodes := sqlCluster(t, 3, 2, secondPerFeedEntry)
	nodes[0].addNote(4, "x")
	nodes[0].addNote(5, "x")
	rows := func(revision int) string { return fmt.Sprint("notes/rows?prefix=3&at_revision=", revision) }
	want := []string{"id,doc,owner\r\n", "id,doc,owner\r\n3,7,\"b,\n\"\r\n"}
	for id := 6; id < 26; id++ {
		for i := range want { // repeated, so that the pins don't expire on a slow machine
			nodes[i].expectTable(rows(3+i), "text/csv", 200, want[i])
		}
		var entries sync.WaitGroup
		for range 250 {
			entries.Go(func() {
				wait.Works(t, func() error { return nodes[0].Order("g", &order.Request{Command: &entry.Feed{}}) })
			})
		}
		entries.Wait()
		nodes[0].addNote(id, "x")
	}
	for _, n := range nodes {
		n.do("GET", "groups/g/tables/notes/rows", "") // catches up
	}
	for _, n := range nodes {
		for i := range want {
			n.expectTable(rows(3+i), "text/csv", 200, want[i])
			n.expectTable(fmt.Sprint("secrets/rows?at_revision=", 3+i), ndjson, 200, "")
			n.expectTable(rows(3+i), "", 410, "compacted")
		}
		n.expectTable(rows(5), "text/csv", 410, "compacted")
	}
}
