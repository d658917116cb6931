package settings_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"lockstep/router/settings"
)

// Merge changes the given keys and keeps the others. Errors name the place, and unknown keys are
// refused.
func TestSettingsAreMerged(t *testing.T) {
	var now []byte
	for _, step := range []struct{ change, want, wrong string }{
		{change: `{"heartbeat": "50ms"}`, want: `{"heartbeat":"50ms"}`},
		{change: `{"key_retention": "48h", "last_copy": "serve"}`, want: `{"heartbeat":"50ms","key_retention":"48h","last_copy":"serve"}`},
		{change: `{"key_retention": "2d", "last_copy": "SERVE", "heartbeat": "50 ms"}`, want: `{"heartbeat":"50ms","key_retention":"48h","last_copy":"serve"}`},
		{change: `{"key_retention": "90d"}`, wrong: "/key_retention: a duration from 1m to 744h is wanted"},
		{change: `{"heartbeat": null}`, want: `{"key_retention":"48h","last_copy":"serve"}`},
		{change: `{"hartbeat": "1s"}`, wrong: "/hartbeat: there is no such setting; there are last_copy, replace_after, moves, heal_after, heartbeat,"},
		{change: `{"heartbeat": 100}`, wrong: `/heartbeat: a duration as text is wanted, such as "10ms"`},
		{change: `{"heartbeat": "1s"}`, wrong: "/heartbeat_timeout: heartbeat_timeout is 300ms; it is at least twice the heartbeat of 1s, for one may be late"},
		{change: `{"timers_per_second": 0}`, wrong: "/timers_per_second: a whole number from 1 to 1000000 is wanted"},
		{change: `{"heartbeat_retries": 0}`, wrong: "/heartbeat_retries: a whole number from 1 to 100 is wanted"},
		{change: `{"last_copy": "go"}`, wrong: "/last_copy: one of stop, serve is wanted"},
		{change: `{"key_retention": "1s"}`, wrong: "/key_retention: a duration from 1m to 744h is wanted"},
		{change: `{"update_windows": [{"deny": "updates", "from": "25:00"}]}`, wrong: `/update_windows/0/from: "25:00": write a time of the day`},
		{change: `{"update_windows": [{"deny": "updates"}]}`, wrong: "/update_windows: together the windows would refuse updates at all times"},
		{change: `[]`, wrong: ": an object of settings is wanted"},
		{change: `{"update_windows": [{"deny": "updates", "from": "22:00", "to": "02:00", "days": "sat"}]}`,
			want: `{"key_retention":"48h","last_copy":"serve","update_windows":[{"deny":"updates","from":"22:00","to":"02:00","days":"sat"}]}`},
	} {
		next, problems := settings.Merge(now, []byte(step.change))
		var texts []string
		for _, p := range problems {
			texts = append(texts, p.Pointer+": "+p.Detail)
		}
		if text := strings.Join(texts, "; "); !strings.HasPrefix(text, step.wrong) || (step.wrong == "") != (problems == nil) {
			t.Errorf("%s: %q, want %q", step.change, text, step.wrong)
		}
		if problems == nil {
			if now = next; string(next) != step.want {
				t.Errorf("%s: %s, want %s", step.change, next, step.want)
			}
		}
	}
	s, _ := settings.Parse(now)
	all, err := json.Marshal(s)
	want := `{"erase_every":"never","file_folders":{},"file_quota":"100GiB","heal_after":"10m","heartbeat":"100ms","heartbeat_retries":3,"heartbeat_timeout":"300ms","key_retention":"48h","last_copy":"serve",` +
		`"moves":"manual","replace_after":"1m","timers_per_second":20000,"update_windows":[{"deny":"updates","from":"22:00","to":"02:00","days":"sat"}]}`
	if err != nil || string(all) != want {
		t.Errorf("shown as %s (%v), want %s", all, err, want)
	}
}

// Settings that a later version wrote are used as far as possible.
func TestUnknownSettingsLeaveTheOthers(t *testing.T) {
	s, problems := settings.Parse([]byte(`{"heartbeat": "50ms", "later": 1, "last_copy": "perhaps"}`))
	if len(problems) != 2 || s.Supervision.Interval != 50*time.Millisecond || s.LastCopy != settings.LastCopyStop {
		t.Errorf("%+v, %v", s, problems)
	}
}
