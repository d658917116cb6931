package tasks

import (
	"cmp"
	"net"
	"strings"
)

// bypassProxy adds the node's host to NO_PROXY if a command has a proxy. A node may have one for its
// backups, and the command's requests to the node would take its token there.
func bypassProxy(told map[string]string, server string, inherited func(name string) string) {
	get := func(name string) string {
		if value, ok := told[name]; ok {
			return value
		}
		return inherited(name)
	}
	host, _, err := net.SplitHostPort(strings.TrimPrefix(server, "https://"))
	if err != nil || cmp.Or(get("HTTP_PROXY"), get("http_proxy"), get("HTTPS_PROXY"), get("https_proxy"), get("ALL_PROXY"), get("all_proxy")) == "" {
		return
	}
	// Programs differ in the spelling that they prefer.
	upper, lower := get("NO_PROXY"), get("no_proxy")
	for name, hosts := range map[string]string{"NO_PROXY": cmp.Or(upper, lower), "no_proxy": cmp.Or(lower, upper)} {
		if hosts != "*" {
			told[name] = strings.TrimPrefix(hosts+","+host, ",")
		}
	}
}
