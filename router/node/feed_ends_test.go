package node_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"lockstep/engine/entry"
	"lockstep/engine/recording"
	"lockstep/router/api"
)

// openFeed is a feed being read, with the events received so far.
type openFeed struct {
	m      *member
	what   string
	events chan string // one that transactions made each
	over   chan string // everything received, once the feed ends
}

var eventID = regexp.MustCompile(`"revision":\d+,"id":"([^"]+)"`)

func (m *member) reads(token, query string, lines bool) *openFeed {
	m.t.Helper()
	headers := []string{bearer(token)}
	if lines {
		headers = append(headers, "Accept: "+ndjson)
	}
	rs := m.open("GET", "/v1/groups/bank/changes"+query, nil, headers...)
	f := &openFeed{m: m, what: fmt.Sprintf("the feed of %s at %s, by lines %t", query, m.cfg.Name, lines), events: make(chan string, 1000), over: make(chan string, 1)}
	if rs.StatusCode != http.StatusOK {
		m.t.Fatalf("%s: %d", f.what, rs.StatusCode)
	}
	go func() {
		defer rs.Body.Close()
		var all bytes.Buffer
		piece := make([]byte, 64<<10)
		for told := 0; ; {
			n, err := rs.Body.Read(piece)
			all.Write(piece[:n])
			ids := eventID.FindAllSubmatch(all.Bytes(), -1)
			for ; told < len(ids); told++ {
				f.events <- string(ids[told][1])
			}
			if err != nil {
				f.over <- all.String()
				return
			}
		}
	}()
	return f
}

// sees waits for an event.
func (f *openFeed) sees(id string) {
	f.m.t.Helper()
	for {
		select {
		case got := <-f.events:
			if got == id {
				return
			}
		case all := <-f.over:
			f.m.t.Fatalf("%s ended before %s came: %s", f.what, id, all)
		case <-time.After(patience):
			f.m.t.Fatalf("%s does not show %s", f.what, id)
		}
	}
}

// ends waits for the feed to end with a problem, and returns the last delivered revision.
func (f *openFeed) ends(code string) (at uint64) {
	f.m.t.Helper()
	var all string
	select {
	case all = <-f.over:
	case <-time.After(patience):
		f.m.t.Fatalf("%s does not end with %s", f.what, code)
	}
	last := strings.TrimSpace(all[strings.LastIndex(strings.TrimSpace(all), "\n")+1:])
	var p struct {
		Code     string
		Status   int
		Revision uint64
	}
	err := json.Unmarshal([]byte(strings.TrimPrefix(last, "data: ")), &p)
	if err != nil || p.Code != code || p.Status != 401 && p.Status != 403 {
		f.m.t.Errorf("%s ends with %q, not with %s", f.what, last, code)
	}
	if i := strings.LastIndex(all, "\nid: "); i >= 0 {
		id, _, _ := strings.Cut(all[i+len("\nid: "):], "\n")
		if at, _ := strconv.ParseUint(id, 10, 64); at != p.Revision {
			f.m.t.Errorf("%s ends at %d by its id, and at %d by the problem", f.what, at, p.Revision)
		}
	}
	return p.Revision
}

func (m *member) opens(token, id string) {
	m.t.Helper()
	doc := fmt.Sprintf(`{"id": "%s", "procedure": "open", "params": {"id": "%s", "owner": "A", "balance": 5}}`, id, id)
	if status, text := m.as(token, "POST", m.bankPath()+"/transactions", doc); status != 200 {
		m.t.Fatalf("%s: %d %s", id, status, text)
	}
}

// A reader that loses access gets an error with its position, at nodes with and without a replica.
// Resuming there with another token misses nothing.
func TestAFeedEndsWithTheRightToIt(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 2, 1)
	n1 := nodes[0]
	admin := n1.grant("", "admin", "admin")
	made := 0
	try := func(how, token, code string, lose func()) {
		var feeds []*openFeed
		for _, m := range nodes {
			for _, lines := range []bool{false, true} {
				feeds = append(feeds, m.reads(token, "?from=0", lines))
			}
		}
		before, after := fmt.Sprint("before-", made), fmt.Sprint("after-", made)
		made++
		n1.opens(admin, before)
		for _, f := range feeds {
			f.sees(before)
		}
		lose()
		n1.opens(admin, after)
		for _, f := range feeds {
			at := f.ends(code)
			status, text := n1.as(admin, "GET", fmt.Sprint("/v1/groups/bank/changes?follow=false&from=", at), "")
			if status != 200 || !strings.Contains(text, `"id":"`+after+`"`) || strings.Contains(text, `"id":"`+before+`"`) {
				t.Errorf("%s, %s: from %d on there is %d %s", how, f.what, at, status, text)
			}
		}
	}
	try("switched on", "", "unauthenticated", func() {
		n1.enableAuthentication(admin)
	})
	awaitsAll(t, nodes, "nobody may ask", func(n *member) bool { status, _ := n.as("", "GET", "/v1/status", ""); return status == 401 })
	known := func(token string) string {
		awaitsAll(t, nodes, "the token is known", func(n *member) bool {
			status, _ := n.as(token, "GET", "/v1/groups/bank/changes?follow=false", "")
			return status == 200
		})
		return token
	}
	try("revoked", known(n1.grant(admin, "ann", "reader")), "unauthenticated", func() {
		if status, text := n1.as(admin, "DELETE", "/v1/auth/tokens/ann", ""); status != 200 {
			t.Fatal(status, text)
		}
	})
	// A recording ends the same way, with the reason.
	owner := known(n1.grant(admin, "owner", "admin"))
	var recordings []io.Reader
	for _, m := range nodes {
		rs := m.open("GET", "/v1/groups/bank/export?follow=1h", nil, bearer(owner))
		if rs.StatusCode != 200 {
			t.Fatal(rs)
		}
		recordings = append(recordings, rs.Body)
	}
	if status, text := n1.as(admin, "DELETE", "/v1/auth/tokens/owner", ""); status != 200 {
		t.Fatal(status, text)
	}
	for i, r := range recordings {
		if _, err := recording.Summarize(r); err == nil || !strings.Contains(err.Error(), "unauthenticated") {
			t.Errorf("the recording at n%d ends with %v", i+1, err)
		}
	}
	role := func(read string) {
		if status, text := n1.as(admin, "PUT", "/v1/roles/clerk", "role: clerk\ngroup: bank\nread: "+read); status/100 != 2 {
			t.Fatal(status, text)
		}
	}
	role("[accounts, savings]")
	clerk := known(n1.grant(admin, "clerk", "clerk"))
	try("lost a table", clerk, "forbidden", func() { role("[savings]") })

	// The feed announces its scope first, and refuses requests outside it.
	role("[accounts]")
	awaitsAll(t, nodes, "the role is known", func(n *member) bool {
		_, text := n.as(clerk, "GET", "/v1/groups/bank/changes?follow=false", "")
		return strings.HasPrefix(text, "retry: 1000\n\n: {\"revision\":") && strings.Contains(text, `,"tables":["accounts"],"messages":false}`)
	})
	for _, m := range nodes {
		for query, want := range map[string]string{
			"tables=accounts": "", "tables=accounts,savings": "every row of savings", "topics=low": "all that transactions emit",
		} {
			status, text := m.as(clerk, "GET", "/v1/groups/bank/changes?follow=false&"+query, "")
			if want == "" && status != 200 || want != "" && (status != 403 || !strings.Contains(text, want)) {
				t.Errorf("%s at %s: %d %s", query, m.cfg.Name, status, text)
			}
		}
	}
}

// A feed that could never match is refused. The error for a wrong name lists the valid ones.
func TestAFeedOfNothingIsRefused(t *testing.T) {
	t.Parallel()
	nodes := sharedCluster(t, 2, 1)
	nodes[0].opens("", "a")
	for _, m := range nodes {
		for query, want := range map[string]struct {
			status int
			text   string
		}{
			"tables=accounts": {200, `"id":"a"`}, "topics=any": {200, "nothing new"},
			"tables=acounts": {404, `\"acounts\"; it has accounts, checking, customers, savings`},
			"from=900":       {404, `"code":"unknown_revision"`}, "from=0": {200, `"id":"a"`},
			"where=new.balnce>1":                        {422, `\"balnce\"; there are balance, id, name, opened, owner`},
			"tables=savings&where=new.owner=='A'":       {422, `\"owner\"; there are balance, id`},
			"where=table=='acounts'":                    {422, `\"acounts\"`},
			"where=lists.range(9000).exists(i,i%3C0)":   {422, "for the change of accounts at revision 2"},
			"where=op=='inserted'":                      {422, "insert, update, delete"},
			"where=table=='accounts'%26%26op=='insert'": {200, `"id":"a"`},
		} {
			if !strings.Contains(query, "from=") {
				query += "&from=0"
			}
			if status, text := m.as("", "GET", m.bankPath()+"/changes?follow=false&"+query, ""); status != want.status || !strings.Contains(text, want.text) {
				t.Errorf("%s at %s: %d %s", query, m.cfg.Name, status, text)
			}
		}
	}
}

// A consumer that is ahead of a recreated group gets an error. A replica that merely lags must not
// return that error.
func TestAPositionThatIsNotThere(t *testing.T) {
	t.Parallel()
	nodes := sharedCluster(t, 3, 2)
	group := nodes[0].bankPath()
	for _, m := range nodes {
		for _, path := range []string{"changes?from=5000", "changes?from=5000&follow=false", "tables/accounts/rows?consistency=session&min_revision=5000"} {
			begun := time.Now()
			status, text := m.as("", "GET", group+"/"+path, "")
			if status != 404 || !strings.Contains(text, `"code":"unknown_revision"`) || !strings.Contains(text, "no revision 5000, it is at 1: it was probably recreated, restored or failed over to another site") ||
				time.Since(begun) > patience/2 {
				t.Errorf("%s at %s: %d %s", path, m.cfg.Name, status, text)
			}
		}
	}
	nodes[2].send("GET", group+"/changes", "", "Last-Event-ID: 5000").is(404)
	// Each revision is asked for at the other replica as soon as it is acknowledged.
	for i := range 50 {
		status, text := nodes[i%2].as("", "POST", group+"/transactions", fmt.Sprintf(`{"procedure": "open", "params": {"id": "a%d", "owner": "A", "balance": 5}}`, i))
		var done struct{ Revision uint64 }
		if err := json.Unmarshal([]byte(text), &done); err != nil || status != 200 {
			t.Fatal(status, text)
		}
		if status, text := nodes[(i+1)%2].as("", "GET", fmt.Sprint(group+"/changes?follow=false&from=", done.Revision), ""); status != 200 {
			t.Fatalf("revision %d was acknowledged: %d %s", done.Revision, status, text)
		}
	}
}

// A client that waits on an epoch from the future still gets the next assignment.
func TestAnEpochThatIsNotThere(t *testing.T) {
	t.Parallel()
	nodes := sharedCluster(t, 2, 1)
	n1 := nodes[0]
	task, path := n1.defineOwnTask()
	for _, m := range nodes {
		told := make(chan api.TaskStatus, 1)
		go func() { told <- m.task(path + "?after_epoch=5000&timeout=300") }()
		holder, was := n1, uint64(0)
		awaits(t, "an assignment is told at "+m.cfg.Name, func() bool {
			if s := n1.task(path); s.Epoch != was || was == 0 { // each is followed by another
				was = s.Epoch
				n1.assign(task, holder, entry.ReasonNormal)
			}
			select {
			case s := <-told:
				if s.Epoch == 0 || s.Epoch > 5000 {
					t.Errorf("%s tells of %+v", m.cfg.Name, s)
				}
				return true
			default:
				return false
			}
		})
	}
}
