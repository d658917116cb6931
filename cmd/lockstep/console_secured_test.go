package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"lockstep/cmd/lockstep/dev"
)

// securedConsole is a browser that is signed in as an admin at n1, in a cluster of three nodes with the bank.
type securedConsole struct {
	*viewer
	info      dev.Info
	tokenFile string
}

// openSecuredConsole starts a browser and a cluster with authentication. env and flags are those of lockstep dev.
func openSecuredConsole(t *testing.T, env []string, flags ...string) *securedConsole {
	t.Parallel()
	v := openBrowser(t)
	c := &securedConsole{viewer: v, tokenFile: filepath.Join(t.TempDir(), "admin.token")}
	_, c.info = startDevWith(t, env, append(flags, "--data", t.TempDir(), "--port", fmt.Sprint(freePort(t, 3)))...)
	must(t, "token", "create", "admin", "--role", "admin", "--out", c.tokenFile, "--server", addresses(c.info))
	c.run("auth", "enable")
	token := readFile(t, c.tokenFile)
	complaints := v.complaints()
	t.Cleanup(func() {
		for _, message := range complaints() {
			t.Errorf("the browser's console: %s", message)
		}
	})
	v.load("http://" + c.info.Nodes[0].HTTP + "/console/")
	v.write("#token", strings.TrimSpace(string(token))+"\n")
	v.sees("#who button", "Sign out")
	return c
}

// run runs a command as the admin.
func (c *securedConsole) run(args ...string) string {
	c.t.Helper()
	return must(c.t, append(args, "--server", addresses(c.info), "--token-file", c.tokenFile)...)
}

// loseNode kills n3.
func (c *securedConsole) loseNode() {
	c.t.Helper()
	kill(c.t, c.info.Nodes[2].PID)
	gone(c.t, c.info.Nodes[2].PID)
}

func TestSlowTheConsoleWithAuthentication(t *testing.T) {
	c := openSecuredConsole(t, nil)
	c.loseNode()
	for page, text := range map[string]string{
		"policies": "There are no policies yet", "backups": "bank", "audit": "post auth tokens", "http": "/v1/groups",
		"groups/bank/topics": "topics", "groups/bank/timers": "schedules", "groups/bank/sql": "accounts",
	} {
		c.open("#/" + page)
		c.sees("main", text)
	}
	c.reaches("#who button", `navigation.addEventListener("navigate", n => n.preventDefault(), {once: true}); e.click()`) // the reload hangs
	c.equals("sessionStorage.length", "0")
}
