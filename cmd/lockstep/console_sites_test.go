package main

import (
	"fmt"
	"testing"
)

func TestSlowTheConsoleShowsSitesAndStandbys(t *testing.T) {
	v := openBrowser(t)
	_, info := startDev(t, "--data", t.TempDir(), "--port", fmt.Sprint(freePort(t, 4)), "--nodes", "4", "--copies", "2")
	servers := addresses(info)
	must(t, "partition", "add", "bank", "n3", "--no-vote", "--server", servers)
	v.load("http://" + info.Nodes[0].HTTP + "/console/")
	v.open("#/groups/bank")
	v.sees(".copies", "standby")
	v.equals(`String(document.querySelector("[data-do=handover][data-node=n3]"))`, "null")
	v.audit("standby")
	const away = `return (await import("/console/map.js")).behind({ status: "unavailable", revision: 7, lag: 2, lag_ms: 5000 })`
	if got := v.evaluate("a standby that is away", away); got != "had revision 7, 5 s behind" {
		t.Errorf("a standby that is away is shown as %q", got)
	}

	// A standby that moves is complete without a vote, also on a node that stays suspect.
	v.evaluate("make the copies suspect", `const real = fetch;
		window.fetch = async (url, ...rest) => {
			const r = await real(url, ...rest);
			return url.endsWith("/partitions") ? new Response((await r.text()).replaceAll('"available"', '"suspect"'), r) : r;
		}`)
	v.press("[data-do=move][data-node=n3]")
	v.press("dialog button.main")
	v.sees("dialog", "n4 has the copy, and n3 has none any more.")
	v.press("dialog [data-do=close]")

	for name, site := range map[string]string{"n1": "east", "n2": "east", "n3": "east", "n4": "west"} {
		must(t, "node", "set", name, "--label", "site="+site, "--server", servers)
	}
	must(t, "site", "standby", "west", "--server", servers)
	v.open("#/")
	v.sees(".map", "east, active")
	v.sees(".map", "west, standby")
	v.open("#/sites")
	v.sees(".roster tbody", "n4")
	v.sees("pre", "lockstep site switch west")
	v.sees("pre", "lockstep site failover west --server "+info.Nodes[3].HTTP+" --plan")
	v.audit("sites")
	kill(t, info.Nodes[3].PID)
	v.sees(".site-cards", "1 of 1 away")
	v.sees(".warning", "A switch can't begin without n4")
}
