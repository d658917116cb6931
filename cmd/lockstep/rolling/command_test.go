package rolling

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/router/client"
)

func TestCommandsAreSplitWithoutAShell(t *testing.T) {
	for line, want := range map[string]string{
		`ssh admin@{host}  "a {node} && b"`:      `["ssh" "admin@::1" "a n1 && b"]`,
		`sh -c 'x "${node}" {{node}}' '' C:\bin`: `["sh" "-c" "x \"${node}\" {{node}}" "" "C:\\bin"]`,
		`ssh {node} a && b`:                      `no shell runs the command, so '&' means nothing`,
		`ssh $RESTART_NODE`:                      `no shell runs the command`,
		`ssh {name}`:                             `{name} is unknown`,
		`ssh "{node}`:                            `the quote " is not closed`,
		` `:                                      `give the command`,
	} {
		c, err := ParseCommand(line)
		got := fmt.Sprint(err)
		if err == nil {
			call, err := c.callFor(&client.NodeDetail{Name: "n1", HTTP: "[::1]:7400"})
			if env := strings.Join(call.Env, " "); err != nil || env != "RESTART_NODE=n1 RESTART_HOST=::1" {
				t.Errorf("%s: got %s, %v", line, env, err)
			}
			got = fmt.Sprintf("%q", call.Words)
		}
		if !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}

func TestNamesThatAShellOrAParserCouldReadAreRefused(t *testing.T) {
	for _, bad := range []string{"-v", "a b", "a;b", "$a", "a'", "a\n", "*", ""} {
		for _, n := range []client.NodeDetail{{Name: bad, HTTP: "h:1"}, {Name: "n1", HTTP: bad + ":1"}} {
			if call, err := (Command{"ssh", "{node}"}).callFor(&n); err == nil {
				t.Errorf("%q at %q became %q", n.Name, n.HTTP, call)
			}
		}
	}
}
