package node_test

import (
	"strings"
	"testing"
)

func TestDeadMessagesWithoutATopic(t *testing.T) {
	inBothFormats(t, 2, func(t *testing.T, all []*member, guarded bool) {
		m := all[1] // it has no copy
		m.createQueue(`"n1"`)
		m.must("PUT", queueWork, `{"attempts": 1}`)
		m.appendJobs(`{"value": {"n": 1}, "id": "a"}` + "\n" + `{"value": {"n": 2}}`)
		for range 2 {
			job := m.leaseJob("")
			m.must("POST", queueWork+"/retry", `{"reason": "broken", `+job.receipts()[1:])
			m.refuses("POST", queueWork+"/ack", job.receipts(), 409, "lease_lost", "1 of 1 receipts are no longer valid: their messages are dead")
		}
		m.refuses("POST", queueWork+"/ack", `{"receipts": ["jobs:other:0:4:0"]}`, 409, "lease_lost", "another topic or consumer")
		m.refuses("POST", queueWork+"/ack", `{"receipts": ["a"]}`, 409, "lease_lost", "is no receipt")
		m.refuses("POST", queueWork+"/ack", `{"receipts": ["jobs:work:9:9:0"]}`, 409, "lease_lost", `acknowledged, discarded, given to another worker or taken back"`)
		wantParts(t, m.must("GET", queueWork+"/dead?limit=1", ""), `{"id":"a","offset":0,`, `"consumer":"work","id":"a"`, `"more":true,"total":2`)
		wantParts(t, m.must("GET", queueWork+"/dead?limit=1&offset=1", ""), `"value":{"n":2}`, `"more":false`)
		wantParts(t, m.must("GET", queueWork+"/dead", ""), `"value":{"n":1}`, `"value":{"n":2}`)
		m.refuses("GET", queueWork+"/dead?limit=1001", "", 400, "malformed", "limit")
		m.refuses("GET", queueWork+"/dead?offset=a", "", 400, "malformed", "offset")
		m.refuses("GET", queueJobs+"/consumers/none/dead", "", 404, "unknown_consumer", "none")
		m.refuses("POST", queueWork+"/discard", "", 422, "invalid", "/offsets")
		m.refuses("POST", queueWork+"/discard", `{"offsets": [0`+strings.Repeat(",0", 1000)+`]}`, 422, "invalid", "/offsets")
		if !guarded {
			m.refuses("POST", queueWork+"/discard", `{"offsets": [0]}`, 422, "invalid", "lockstep cluster format 7")
			return
		}
		m.refuses("POST", queueWork+"/discard", `{"offsets": [0, 2]}`, 409, "conflict", "offset 2")

		m.must("PUT", queueJobs+"/consumers/hook", `{"from": "end", "push": {"url": "http://`+m.cfg.HTTP+`/healthz"}}`)
		m.must("PUT", "/v1/roles/working", `{"role": "working", "group": "queue", "consume": [{"topic": "jobs", "consumer": "work"}]}`)
		m.must("PUT", "/v1/roles/reading", `{"role": "reading", "group": "queue", "read": [{"topic": "jobs"}]}`)
		m.must("PUT", "/v1/roles/owning", `{"role": "owning", "group": "queue", "consume": ["jobs"]}`)
		admin, worker, reader, owner := m.grant("", "root", "admin"), m.grant("", "ann", "working"), m.grant("", "ben", "reading"), m.grant("", "eve", "owning")
		m.as(admin, "PUT", "/v1/auth", `{"enabled": true}`)
		for _, c := range [][5]string{
			{worker, "GET", queueWork + "/dead", "", "forbidden"},
			{reader, "GET", queueWork + "/dead", "", `"reason":"(hidden)"`},
			{owner, "GET", queueWork + "/dead", "", `"attempts":1,"reason":"broken"`},
			{worker, "POST", queueWork + "/discard", `{"offsets": [0]}`, "forbidden"},
			{reader, "POST", queueWork + "/discard", `{"offsets": [0]}`, "forbidden"},
			{owner, "POST", queueJobs + "/consumers/hook/discard", `{"offsets": [0]}`, "forbidden"},
			{owner, "POST", queueWork + "/discard", `{"offsets": [0]}`, `"count":1`},
			{owner, "GET", queueWork, "", `"dead":1`},
		} {
			if _, text := m.as(c[0], c[1], c[2], c[3]); !strings.Contains(text, c[4]) {
				t.Errorf("%v: %s", c[1:], text)
			}
		}
	})
}
