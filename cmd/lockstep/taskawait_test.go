package main

import (
	"encoding/json"
	"testing"

	"lockstep/router/client"
)

func TestATaskIsAcceptedOnlyOnceItHasStarted(t *testing.T) {
	for execution, want := range map[string]struct{ ok, refused bool }{
		`{"phase": "paused"}`:  {},
		`{"phase": "running"}`: {},
		`{"phase": "running", "pid": 7, "exit": "it can't be started: x"}`: {ok: true},
		`{"phase": "finished", "exit": "exit code 0"}`:                     {ok: true},
		`{"phase": "waiting", "exit": "it can't be started: x"}`:           {refused: true},
	} {
		task := &client.Task{}
		if err := json.Unmarshal([]byte(`{"run": ["x"], "execution": `+execution+`}`), task); err != nil {
			t.Fatal(err)
		}
		if ok, err := accepted(task); ok != want.ok || (err != nil) != want.refused {
			t.Errorf("%s: %v, %v", execution, ok, err)
		}
	}
}
