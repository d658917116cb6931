package node_test

import (
	"testing"

	"lockstep/engine/topic"
	"lockstep/router/node"
)

// Earlier releases have stored mistakes, and workers put their consumers at each start.
func TestAStoredFilterMayBePutAgain(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1)[0]
	m.createQueue(`"n1"`)
	m.must("PUT", queueWork, `{}`)
	group, err := m.Groups().Find(t.Context(), "queue")
	if err != nil {
		t.Fatal(err)
	}
	released := topic.PutConsumer(topic.Ref{Topic: "jobs", Consumer: "work"}, topic.Config{Filter: "value.n < 5 -- 4"}, topic.From{})
	if o, err := m.Groups().Operate(t.Context(), group, released); err != nil || o.Code != "" {
		t.Fatalf("%+v, %v", o, err)
	}
	for _, spec := range []string{
		`{"filter": "value.n < 5 -- 4"}`,
		`{"filter": "// lockstep apply marks a pause with a comment\nvalue.n < 5 -- 4"}`,
		`{"filter": "value.n < 5 -- 4", "attempts": 3}`,
	} {
		m.send("PUT", queueWork, spec, jsonBody).is(200, "warnings", "-- begins no comment")
	}
	m.refuses("PUT", queueWork, `{"filter": "value.n < 5 -- 3"}`, 422, "invalid", "-- begins no comment")
	m.refuses("PUT", queueJobs+"/consumers/other", `{"filter": "value.n < 5 -- 4"}`, 422, "invalid", "-- begins no comment")
}

func TestOnlyAStoredPolicyKeepsItsMistakes(t *testing.T) {
	t.Parallel()
	const (
		stored  = `{"policy":"idle","task":"primary","require":["node.cpu < 5 -- 4"]}`
		changed = `{"policy":"idle","task":"primary","require":["node.cpu < 5 -- 3"]}`
	)
	m := cluster(t, 1, 1)[0]
	m.createQueue(`"n1"`)
	if err := node.PutPolicy(t.Context(), m.Node, "idle", stored); err != nil {
		t.Fatal(err)
	}
	m.send("PUT", "/v1/policies/idle", stored, jsonBody).is(200, "warnings", "-- begins no comment")
	m.must("POST", "/v1/placements/explain", `{"group": "queue", "task": "primary", "policy": `+stored+`}`)
	m.refuses("POST", "/v1/placements/explain", `{"group": "queue", "task": "primary", "policy": `+changed+`}`, 422, "invalid", "-- begins no comment")
	m.refuses("PUT", "/v1/policies/idle", changed, 422, "invalid", "-- begins no comment")
}
