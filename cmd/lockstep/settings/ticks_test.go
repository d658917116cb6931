package settings

import (
	"strings"
	"testing"
)

func TestFastTicksNeedAGroupAndWarn(t *testing.T) {
	load := func(text string) (Config, error) {
		lookup := func(name string) (string, bool) {
			if name != FastTicksVariable {
				return "", false
			}
			return text, true
		}
		return Load("", map[string]string{"name": "n1", "data": "d"}, lookup)
	}
	if c, err := load(""); err != nil || c.Node.Overrides.TickSpeed != 0 || c.FastTicksWarning() != "" {
		t.Errorf("an empty variable has an effect: %+v, %v", c.Node.Overrides, err)
	}
	c, err := load("trial:500")
	if o := c.Node.Overrides; err != nil || o.TickGroup != "trial" || o.TickSpeed != 500 || !strings.Contains(c.FastTicksWarning(), "trial end 500 times") {
		t.Errorf("%+v with the warning %q: %v", o, c.FastTicksWarning(), err)
	}
	for _, wrong := range []string{"500", ":500", "trial", "trial:0", "trial:1001", "true"} {
		if _, err := load(wrong); err == nil || !strings.Contains(err.Error(), "only for tests") {
			t.Errorf("%q gives %v", wrong, err)
		}
	}
}
