package cli

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/contexts"
	"lockstep/txlog/cert"
)

// contextFlag is the value of --context. It also leads from a command to its connection.
type contextFlag struct{ of *Connection }

func (f contextFlag) String() string { return f.of.contextName }

func (f contextFlag) Type() string { return "string" }

func (f contextFlag) Set(name string) error {
	if name == "" { // an unset variable in a script must not choose the current context
		return fmt.Errorf("give the name of a context, or %s", contexts.None)
	}
	f.of.contextName = name
	return nil
}

// ConnectionOf returns the connection of a command, or nil if it talks to no cluster.
func ConnectionOf(cmd *cobra.Command) *Connection {
	if cmd == nil || cmd.Flags().Lookup("context") == nil {
		return nil
	}
	f, _ := cmd.Flags().Lookup("context").Value.(contextFlag)
	return f.of
}

// usedContext is the context of a command. It is empty if none applies.
type usedContext struct {
	contexts.Context
	name string
}

// usedContext chooses the context once. Otherwise a change of the current one, while a question
// waits for its answer, would send the action to another cluster.
func (c *Connection) usedContext() (usedContext, error) {
	c.choosing.Do(func() { c.used, c.unusable = c.chooseContext() })
	return c.used, c.unusable
}

func (c *Connection) chooseContext() (usedContext, error) {
	namedBy, name := "--context", c.contextName
	if name == "" {
		namedBy, name = contexts.Variable, os.Getenv(contexts.Variable)
	}
	named := name != ""
	// A task has the rights of its role, not those of the user who runs its node.
	if name == contexts.None || !named && os.Getenv("LOCKSTEP_TASK") != "" {
		return usedContext{}, nil
	}
	source, servers := c.givenServers()
	file, err := contexts.Load()
	switch {
	case err != nil && !named && len(servers) > 0:
		c.warnf("no context is used: %v", err)
		return usedContext{}, nil
	case err != nil:
		return usedContext{}, Usagef("%w", err)
	case !named && file.Current == "":
		return usedContext{}, nil
	}
	name = cmp.Or(name, file.Current)
	found, err := file.Find(name)
	if err != nil {
		return usedContext{}, Usagef("%s: %w", namedBy, err)
	}
	secure := found.Secure() || c.Files.OrNamed(os.Getenv) != cert.Files{}
	owns := func(server string) bool { return found.Owns(server, secure) }
	i := slices.IndexFunc(servers, func(server string) bool { return !owns(server) })
	switch {
	case i < 0 && !named && len(servers) == 0 && c.command != nil && c.command.Flags().Changed("server"): // an unset variable in a script
		return usedContext{}, Usagef("--server is empty: give an address, or leave it out to use the current context %s", name)
	case i < 0:
		return usedContext{Context: found, name: name}, nil
	case c.contextName != "" && c.servers == "": // a forgotten variable must not redirect a command that names its cluster
		return usedContext{}, Usagef("--context %s: LOCKSTEP_SERVER has %s, which is not one of its addresses: unset the variable, or leave out --context", name, servers[i])
	case named || slices.ContainsFunc(servers, owns):
		c.warnf("the context %s is not used, because %s has %s, which is not one of its addresses", name, source, servers[i])
	}
	return usedContext{}, nil
}

func (c *Connection) warnf(format string, args ...any) {
	if c.command != nil {
		fmt.Fprintln(c.command.ErrOrStderr(), "lockstep: warning:", Plain(fmt.Sprintf(format, args...)))
	}
}

// ContextName returns the name of the context that the command uses, or "" if there is none.
func (c *Connection) ContextName() string {
	if c == nil {
		return ""
	}
	used, _ := c.usedContext() // Client reports the error
	return used.name
}

// ContextApartFrom returns the context that a command without flags would use, unless it has one of
// these addresses. Otherwise it returns "".
func ContextApartFrom(servers ...string) string {
	used, _ := new(Connection).usedContext()
	if slices.ContainsFunc(servers, func(server string) bool { return used.Owns(server, used.Secure()) }) {
		return ""
	}
	return used.name
}

// ErrOutsideContext is why Fetch didn't ask a node.
var ErrOutsideContext = errors.New("it is not an address of the context")

// mayFetch keeps the context's token and certificate from the addresses that a cluster reports.
func (u usedContext) mayFetch(secure bool) func(server string) error {
	return func(server string) error {
		if u.Owns(server, secure) {
			return nil
		}
		return fmt.Errorf("%s was not asked: %w %s. To add it: %s",
			server, ErrOutsideContext, u.name, CommandLine("lockstep", "context", "set", u.name, "--server", strings.Join(append(slices.Clone(u.Servers), server), ",")))
	}
}

// Environment returns the variables for a program that the command starts. If that runs lockstep, it
// gets the same context, or none, instead of the current one. It never gets the token itself.
func (c *Connection) Environment() []string {
	return append(os.Environ(), contexts.Variable+"="+cmp.Or(c.ContextName(), contexts.None))
}
