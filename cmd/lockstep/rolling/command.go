package rolling

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strings"

	"lockstep/router/client"
)

var (
	// placeholder also matches ${name} and {{name}}, which belong to other programs.
	placeholder = regexp.MustCompile(`[${]?\{[a-zA-Z_]+\}`)
	// harmless matches what neither a shell nor a parser of options gives a meaning. Quotes would not
	// be enough, because ssh joins its arguments and hands them to a shell on the other machine.
	harmless = regexp.MustCompile(`^[a-zA-Z0-9_:][a-zA-Z0-9_:.-]*$`)
)

// Command is the words of the command that restarts a node, with the placeholders {node} and {host}.
type Command []string

// ParseCommand splits a line into words at spaces outside quotes. A backslash is an ordinary character,
// as paths on Windows need it.
func ParseCommand(line string) (Command, error) {
	var (
		words  Command
		word   strings.Builder
		quote  rune
		inWord bool
	)
	for _, r := range strings.TrimSpace(line) + " " {
		switch {
		case r == quote:
			quote = 0
		case quote != 0:
			word.WriteRune(r)
		case r == '"' || r == '\'':
			quote, inWord = r, true
		case strings.ContainsRune("&|;<>$`\n", r):
			return nil, fmt.Errorf(`no shell runs the command, so %q means nothing: put the other machine's part in quotes, as in ssh {node} "a && b", or use sh -c "…"`, r)
		case r != ' ' && r != '\t':
			word.WriteRune(r)
			inWord = true
		case inWord:
			words, inWord = append(words, word.String()), false
			word.Reset()
		}
	}
	if quote != 0 {
		return nil, fmt.Errorf("the quote %c is not closed", quote)
	}
	if len(words) == 0 {
		return nil, errors.New("give the command that restarts a node, such as 'ssh {node} sudo systemctl restart lockstep'")
	}
	for _, p := range placeholder.FindAllString(line, -1) {
		if p != "{node}" && p != "{host}" && p[0] != '$' && p[1] != '{' {
			return nil, fmt.Errorf("%s is unknown: write {node} or {host}", p)
		}
	}
	return words, nil
}

// Call is the command for one node.
type Call struct {
	Words []string
	Env   []string // additional variables, as NAME=VALUE
}

// callFor fills in a node's name and host. They come from the cluster, so they are checked.
func (c Command) callFor(n *client.NodeDetail) (Call, error) {
	host, _, err := net.SplitHostPort(n.HTTP)
	if err != nil {
		host = n.HTTP
	}
	for _, name := range []string{n.Name, host} {
		if !harmless.MatchString(name) {
			return Call{}, fmt.Errorf("node %q at %q: a command could take %q for an option or for code; restart this node by hand, and name the others", n.Name, n.HTTP, name)
		}
	}
	call := Call{Env: []string{"RESTART_NODE=" + n.Name, "RESTART_HOST=" + host}}
	for _, word := range c {
		call.Words = append(call.Words, placeholder.ReplaceAllStringFunc(word, func(p string) string {
			switch p {
			case "{node}":
				return n.Name
			case "{host}":
				return host
			}
			return p
		}))
	}
	return call, nil
}

// digest identifies the command in marks. The command itself may contain secrets.
func (c Command) digest() string {
	sum := sha256.Sum256([]byte(strings.Join(c, "\x00")))
	return hex.EncodeToString(sum[:3])
}
