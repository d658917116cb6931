package node_test

import (
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/node"
)

const bankUploads = "/v1/groups/bank/uploads"

func (c fileClient) uploads(query string, headers ...string) (list api.UploadList) {
	c.t.Helper()
	c.get(bankUploads+"?"+query, headers...).is(200).into(&list)
	return list
}

func checkUnfinishedUploads(c, other fileClient, folder string) {
	path, upload := folder+"/a", bankUploads+"/"+folder+"/a?id="+folder
	c.put("/v1/groups/bank/settings", fmt.Sprintf(`{"file_folders": {%q: {"quota": "1KiB"}}}`, folder)).is(200)
	c.put(path, "old").is(201)
	c.put(path, fileContent(1, 600), "Idempotency-Key: "+folder+"-1", "Content-Range: bytes 0-599/700").is(202)
	c.put(path, "ab", "Idempotency-Key: "+folder+"-2", "Content-Range: bytes 0-1/*").is(202)
	awaits(c.t, "the quota", func() bool {
		return c.list("prefix="+folder+"/").Usage.Quota > 0 && other.list("prefix="+folder+"/").Usage.Quota > 0
	})
	c.put(path, fileContent(2, 600)).is(409, "quota_exceeded", "lockstep file uploads bank", "lockstep file cancel")

	first := other.uploads("limit=1&prefix=" + folder)
	second := c.uploads("limit=1&prefix=" + folder + "&after=" + first.Next)
	if len(first.Uploads) != 1 || len(second.Uploads) != 1 || second.Next != "" {
		c.t.Fatalf("the pages are %+v and %+v", first, second)
	}
	if a, b := first.Uploads[0], second.Uploads[0]; a.Path != path || a.ID != folder+"-1" || a.Received != 600 || a.Size == nil || *a.Size != 700 || b.Size != nil {
		c.t.Errorf("the uploads are %+v and %+v", a, b)
	}
	if left := time.Until(first.Uploads[0].Expires); left < 50*time.Minute || left > 61*time.Minute {
		c.t.Errorf("the upload expires in %v", left)
	}
	if none := c.uploads("prefix=" + path + "b"); len(none.Uploads) > 0 {
		c.t.Errorf("another prefix has %+v", none)
	}
	var cancelled api.UploadCancellation
	c.send("DELETE", upload+"-1", "").is(200, `"status":"cancelled"`, `"received":600`).into(&cancelled)
	if cancelled.Path != path || first.Revision == 0 || cancelled.Revision <= first.Revision {
		c.t.Errorf("after the revision %d, the cancellation is %+v", first.Revision, cancelled)
	}
	other.send("DELETE", upload+"-1", "").is(200, `"status":"absent"`)
	other.send("DELETE", upload+"-2&owner=", "").is(200, `"status":"cancelled"`)
	c.put(path, "c", "Idempotency-Key: "+folder+"-2", "Content-Range: bytes 2-2/3").is(416)
	c.get(path).has(200, "old")
	c.put(path, fileContent(2, 600), "Idempotency-Key: "+folder+"-1").is(200)
	c.uses(api.FileUsage{Folder: folder, Files: 1, Bytes: 600, Quota: 1024})
	if full := c.put(folder+"/b", fileContent(2, 600)).is(409); strings.Contains(full.body, "lockstep file cancel") {
		c.t.Errorf("there is nothing to cancel, but the refusal is %s", full.body)
	}

	c.send("DELETE", bankUploads+"/"+path, "").is(400, "id: ")
	c.send("DELETE", upload+"&owner=%00", "").is(400, "owner: ")
	c.send("DELETE", bankUploads+"/a%01?id=k", "").is(400, "control")
	c.get(bankUploads+"?after=*").is(400, "after: ")
}

// checkUploadsInAWindow closes a window, and opens it again.
func checkUploadsInAWindow(c, other fileClient, folder string) {
	const settings = "/v1/groups/bank/settings"
	content, key := fileContent(1, filePiece), "Idempotency-Key: "+folder
	stored := c.put(folder+"/a", content, key).is(201)
	c.put(folder+"/b", "ab", key+"-b", "Content-Range: bytes 0-1/4").is(202)
	c.put(folder+"/c", content, key+"-c", "Content-Range: bytes 0-262143/*", "Repr-Digest: "+digestOfFile("")).is(202)
	c.put(folder+"/c", "", key+"-c", "Content-Range: bytes */262144").is(422, "checksum_mismatch")
	at := func(d time.Duration) string { return time.Now().UTC().Add(d).Format("15:04") }
	c.put(settings, fmt.Sprintf(`{"update_windows": [{"deny": "updates", "from": %q, "to": %q}]}`, at(-time.Hour), at(time.Hour))).is(200)
	awaits(c.t, "the window is closed", func() bool { return c.send("DELETE", folder+"/none", "").status != 404 })

	refused := c.put(folder+"/b", "cd", key+"-b", "Content-Range: bytes 2-3/4").is(503, `"held"`, `"opens_at"`, `"window"`)
	if seconds, _ := strconv.Atoi(refused.header.Get("Retry-After")); seconds < 3000 {
		c.t.Errorf("the window ends in an hour, but Retry-After is %d", seconds)
	}
	c.put(folder+"/a", content, key).has(201, stored.body)
	c.put(folder+"/a", fileContent(2, filePiece), key).is(422, "idempotency_key_reused")
	c.put(folder+"/c", content, key+"-c").is(422, "checksum_mismatch")
	c.send("DELETE", bankUploads+"/"+folder+"/b?id="+folder+"-b", "").is(200, `"status":"cancelled"`)
	other.uses(api.FileUsage{Folder: folder, Files: 1, Bytes: filePiece})

	c.put(settings, `{"update_windows": []}`).is(200)
	awaits(c.t, "the window is open", func() bool { return c.send("DELETE", folder+"/none", "").status == 404 })
}

// checkUploadRights needs the callers of checkFileRights. clerk is a session of the writer.
func checkUploadRights(c fileClient, as map[string]string, clerk, own string) {
	for _, path := range []string{own + "/open", "secret/" + own} {
		c.put(path, "abc", as["writer"], "Idempotency-Key: open", "Content-Range: bytes 0-2/6").is(202)
	}
	for _, narrow := range []string{as["clerk"], clerk} {
		for _, u := range c.uploads("", narrow).Uploads {
			if u.Path[:10] != "receipts/2" {
				c.t.Errorf("a clerk sees %+v", u)
			}
		}
		c.get(bankUploads+"?prefix=forms/", narrow).is(403, "may not write")
		c.send("DELETE", bankUploads+"/secret/"+own+"?id=open&owner=the-writer", "", narrow).is(403, "may not write")
	}
	c.get(bankUploads, as["reader"]).is(403)
	c.get(bankUploads+"?prefix="+own+"/", as["clerk"]).is(200, `"owner":"the-writer"`)
	c.send("DELETE", bankUploads+"/"+own+"/open?id=open", "", as["clerk"]).is(200, "absent")
	c.send("DELETE", bankUploads+"/"+own+"/open?id=open&owner=the-writer", "", as["clerk"]).is(200, "cancelled")
	c.send("DELETE", bankUploads+"/secret/"+own+"?id=open", "", as["writer"]).is(200, "cancelled")
}

func TestCallersCancelTheirUploadsInFormat6(t *testing.T) {
	t.Parallel()
	var ahead atomic.Int64
	c := cluster(t, 1, 1, func(cfg *node.Config) {
		node.KnowFormat(cfg, 6)
		cfg.Overrides.Wall = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	})[0].files(t)
	checkUnfinishedUploads(c, c, "old")
	checkUploadsInAWindow(c, c, "closed")
	c.send("DELETE", bankUploads+"/a?id=k&owner=another", "").is(422, "lockstep cluster format 7")

	// Paused timers keep an expired upload, if any file has a retention.
	c.put("kept?retain=1d", "a").is(201)
	c.put("late/a", "ab", "Idempotency-Key: k", "Content-Range: bytes 0-1/*").is(202)
	c.send("POST", "/v1/groups/bank/timers/pause", "").is(200)
	ahead.Store(int64(2 * time.Hour))
	awaits(t, "the upload has expired", func() bool {
		return strings.Contains(c.put("late/a", "", "Idempotency-Key: k", "Content-Range: bytes */*").body, `"received":0`)
	})
	c.send("DELETE", bankUploads+"/late/a?id=k", "").is(200, `"status":"cancelled"`, `"received":2`)
	c.uses(api.FileUsage{Folder: "late"})
}

// The second node has no copy. A large upload asks before it sends, and a small one doesn't.
func TestSlowWhoGetsTheAnswerOfAFinishedUpload(t *testing.T) {
	t.Parallel()
	for _, format := range []uint32{6, 7} {
		t.Run(fmt.Sprint("format ", format), func(t *testing.T) {
			t.Parallel()
			nodes := cluster(t, 2, 1, func(cfg *node.Config) { node.KnowFormat(cfg, format) })
			n1 := nodes[0]
			for role, rights := range map[string]string{
				"clerk": `group: bank, files: {write: [a/]}`, "other": `group: bank, files: {write: [b/]}`, "away": `group: away, files: {write: ["*"]}`,
			} {
				n1.must("PUT", "/v1/roles/"+role, fmt.Sprintf("{role: %s, %s}", role, rights))
			}
			admin, writer, away, bob := n1.grant("", "admin", "admin"), n1.grant("", "ann", "writer"), n1.grant("", "ann", "away"), n1.grant("", "bob", "reader")
			n1.enableAuthentication(admin)
			session := func(role string) string { return n1.session(writer, fmt.Sprintf(`{"role": %q}`, role)) }
			for _, m := range nodes {
				awaits(t, "the node asks for tokens", func() bool { return m.files(t).get("a/none").status == 401 })
				for _, size := range []int{1, filePiece} {
					path := fmt.Sprint("a/", m.cfg.Name, "-", size)
					put := func(key, token string) reply {
						return m.files(t).put(path, fileContent(1, size), "Idempotency-Key: "+key, bearer(token))
					}
					first := put(path, writer).is(201)
					put(path, session("clerk")).has(201, first.body)
					put(path, away).has(201, first.body) // the caller has lost its role in the group
					put("new", away).is(403, "no role")
					put(path, bob).is(403, "may not write")
					for _, narrow := range []string{"other", "reader", "away"} {
						put(path, session(narrow)).is(403, `"outcome":"unknown"`, "sent under this id before")
					}
				}
			}
		})
	}
}

func TestAFullDiskDoesNotHideAFinishedUpload(t *testing.T) {
	t.Parallel()
	var used atomic.Uint64
	c := cluster(t, 1, 1, func(cfg *node.Config) {
		node.Disk(cfg, func() (free, total uint64) { return (100 - used.Load()) << 30, 100 << 30 })
	})[0].files(t)
	content := fileContent(1, filePiece)
	first := c.put("a", content, "Idempotency-Key: k").is(201)
	used.Store(100)
	awaits(t, "the disk is full", func() bool { return c.put("b", "").status == 507 })
	c.put("a", content, "Idempotency-Key: k").has(201, first.body)
	c.put("a", content, "Idempotency-Key: new").is(507)
}
