package tasks

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
)

// Allow lists the commands and hosts that the node's owner permits. A task can't use any others.
type Allow struct {
	// Commands lists absolute paths of programs. NAME=PATH gives a program another name.
	Commands []string
	// Hosts may be called by webhooks and health checks: "example.org" (any port),
	// "example.org:8443", "*.example.org".
	Hosts []string
	// Proxy is the URL of a proxy for webhooks. If it is empty, they use none, whatever the
	// environment says.
	Proxy string
	// Deployed permits deployed programs and variables, and so any code.
	Deployed bool

	anyHost bool // Hosts doesn't apply
}

// Valid returns an error for the first invalid entry.
func (a *Allow) Valid() error {
	seen := map[string]bool{}
	for _, c := range a.Commands {
		name, path := command(c)
		switch {
		case !filepath.IsAbs(path):
			return fmt.Errorf("tasks.commands has %q: write an absolute path, such as /usr/local/bin/sweep, or NAME=PATH", c)
		case seen[name]:
			return fmt.Errorf("tasks.commands has two commands named %s: give one another name with NAME=PATH", name)
		}
		seen[name] = true
	}
	for _, h := range a.Hosts {
		if h == "" || strings.ContainsAny(h, "/@ ") || strings.Contains(strings.TrimPrefix(h, "*."), "*") {
			return fmt.Errorf("tasks.webhook_hosts has %q: write a host such as example.org, example.org:8443 or *.example.org", h)
		}
	}
	_, err := a.proxy()
	return err
}

// proxy parses Proxy. It returns nil if there is none. The error doesn't quote the URL, which may
// have a password.
func (a *Allow) proxy() (*url.URL, error) {
	if a.Proxy == "" {
		return nil, nil
	}
	u, err := url.Parse(a.Proxy)
	if err != nil || !slices.Contains([]string{"http", "https", "socks5"}, u.Scheme) || u.Hostname() == "" ||
		u.Path != "" && u.Path != "/" || u.RawQuery != "" || u.Fragment != "" {
		return nil, errors.New("tasks.webhook_proxy: write http://HOST:PORT, https://HOST:PORT or socks5://HOST:PORT, with USER:PASSWORD@ before the host if the proxy needs it")
	}
	return u, nil
}

// Paths returns the paths of the programs.
func (a *Allow) Paths() (paths []string) {
	for _, c := range a.Commands {
		_, path := command(c)
		paths = append(paths, path)
	}
	return paths
}

// command splits an entry of Commands.
func command(entry string) (name, path string) {
	if name, path, ok := strings.Cut(entry, "="); ok && !strings.Contains(name, "/") {
		return name, path
	}
	return filepath.Base(entry), entry
}

// Program finds an allowed program by its name or its full path.
func (a *Allow) Program(word string) (path string, err error) {
	for _, c := range a.Commands {
		if name, path := command(c); word == name || word == path {
			return path, nil
		}
	}
	return "", fmt.Errorf("this node's configuration does not list the command %q: add its absolute path to tasks.commands and restart the node, or have a policy choose nodes that list it", word)
}

// Host returns an error if the URL's host is not allowed.
func (a *Allow) Host(raw string) error {
	u, err := url.Parse(raw)
	if err != nil {
		return fmt.Errorf("%q is not a URL", raw)
	}
	if a.anyHost {
		return nil
	}
	host, port := strings.ToLower(u.Hostname()), u.Port()
	if port == "" {
		port = map[string]string{"http": "80", "https": "443"}[u.Scheme]
	}
	for _, allowed := range a.Hosts {
		allowed = strings.ToLower(allowed)
		if h, p, err := net.SplitHostPort(allowed); err == nil {
			if p != port {
				continue
			}
			allowed = h
		}
		allowed = strings.Trim(allowed, "[]")
		// An IPv6 address can end in any text, which is its zone.
		if suffix, any := strings.CutPrefix(allowed, "*"); any && strings.HasSuffix(host, suffix) && !strings.Contains(host, ":") || host == allowed {
			return nil
		}
	}
	return fmt.Errorf("this node's configuration does not list the host %q: add it to tasks.webhook_hosts and restart the node", u.Host)
}

// Refuse returns an error if the task needs a command, host or setting that is not allowed.
func (a *Allow) Refuse(d *Definition) error {
	if d.RunsAnyCode() && !a.Deployed {
		what := "run deployed programs"
		if d.Program == nil {
			what = "set a task's variables, because they can run any code"
		}
		return fmt.Errorf("this node's configuration does not let it %s: set tasks.deployed to true and restart the node, or start lockstep dev with --allow-deploy", what)
	}
	if len(d.Run) > 0 && d.Program == nil {
		if _, err := a.Program(d.Run[0]); err != nil {
			return err
		}
	}
	for _, c := range d.checks() {
		if _, err := a.Program(c.words[0]); err != nil && !d.mayContain(c.words[0]) {
			return err
		}
	}
	if d.Webhook != "" {
		return a.Host(d.Webhook)
	}
	// A deployed program could call any host itself.
	if h := d.Health; h != nil && h.HTTP != "" && d.Program == nil {
		return a.Host(h.HTTP)
	}
	return nil
}
