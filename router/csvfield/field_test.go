package csvfield

import "testing"

func TestFinish(t *testing.T) {
	for text, want := range map[string]string{
		"": `""`, "a-b": "a-b", "'a": "'a", "a ": `"a "`, "a;b": `"a;b"`, `\.`: `"\."`,
		"=1": "'=1", "''@a": "'''@a", " \n+1": "\"' \n+1\"", "\ta": "\"'\ta\"", `-"`: `"'-"""`,
	} {
		if got := string(Finish([]byte("x,"+text), 2, true)); got != "x,"+want {
			t.Errorf("%q: got %q, want %q", text, got[2:], want)
		}
	}
}
