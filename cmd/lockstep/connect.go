package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/router"
	"lockstep/router/client"
	"lockstep/txlog/cert"
)

// defaultServer is the first node of lockstep dev.
const defaultServer = "127.0.0.1:7400"

// maxDocumentBytes limits the input for one request. It is well above the server's limit, so
// users normally get the server's more specific error.
const maxDocumentBytes = 64 << 20

// connection holds the flags of every command that talks to a cluster.
type connection struct {
	servers          string
	timeout          time.Duration
	quorumPatience   time.Duration
	files            cert.Files
	token, tokenFile string
}

func (c *connection) flags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&c.servers, "server", "", "nodes to ask, `ADDR[,ADDR...]`, tried in turn (LOCKSTEP_SERVER; default "+defaultServer+")")
	cmd.Flags().StringVar(&c.files.CA, "cacert", "", "use HTTPS and trust the authority in `FILE` (LOCKSTEP_CACERT)")
	cmd.Flags().StringVar(&c.files.Cert, "cert", "", "client certificate `FILE` (LOCKSTEP_CERT)")
	cmd.Flags().StringVar(&c.files.Key, "key", "", "private key `FILE` of --cert (LOCKSTEP_KEY)")
	cmd.Flags().StringVar(&c.token, "token", "", "authentication token; other users can see command lines, so prefer LOCKSTEP_TOKEN")
	cmd.Flags().StringVar(&c.tokenFile, "token-file", "", "the `FILE` that holds the token (LOCKSTEP_TOKEN_FILE)")
	cmd.Flags().DurationVar(&c.timeout, "timeout", client.DefaultTimeout, "how long to wait for an answer")
}

// client creates a client from the flags and the environment.
func (c *connection) client() (*client.Client, error) {
	if c.timeout <= 0 {
		return nil, usagef("--timeout: must be positive, for example 30s")
	}
	source, servers := "--server", c.servers
	if servers == "" {
		source, servers = "LOCKSTEP_SERVER", os.Getenv("LOCKSTEP_SERVER")
	}
	if servers == "" {
		servers = defaultServer
	}
	settings, err := c.secure()
	if err != nil {
		return nil, err
	}
	token, err := c.caller()
	if err != nil {
		return nil, err
	}
	cl, err := client.New(client.Config{
		TLS:       settings,
		Token:     token,
		Servers:   splitList(servers),
		Timeout:   c.timeout,
		UserAgent: "lockstep",

		QuorumPatience: c.quorumPatience,
	})
	if err != nil {
		return nil, usagef("%s: %w", source, err)
	}
	return cl, nil
}

// secure returns the TLS configuration, or nil if no flag or variable names a file.
func (c *connection) secure() (*tls.Config, error) {
	files := c.files.OrNamed(os.Getenv)
	if files == (cert.Files{}) {
		return nil, nil
	}
	settings, err := cert.ForClient(files)
	if err != nil {
		return nil, usagef("--cacert, --cert, --key: %w", err)
	}
	return settings, nil
}

// caller returns the token to send. Flags override the environment.
func (c *connection) caller() (string, error) {
	token, err := client.TokenOf(c.token, c.tokenFile, os.Getenv)
	if err != nil {
		return "", usagef("%w", err)
	}
	return token, nil
}

// context bounds a command by its --timeout.
func (c *connection) context(cmd *cobra.Command) (context.Context, context.CancelFunc) {
	return context.WithTimeout(cmd.Context(), c.timeout)
}

// open returns a client and a context that ends after --timeout. release frees both.
func (c *connection) open(cmd *cobra.Command) (ctx context.Context, cl *client.Client, release func(), err error) {
	if cl, err = c.client(); err != nil {
		return nil, nil, nil, err
	}
	ctx, cancel := c.context(cmd)
	return ctx, cl, func() { cancel(); cl.Close() }, nil
}

// needsMajority makes a command give up on a missing majority as soon as a node does, unless the
// user chose a --timeout.
func (c *connection) needsMajority(cmd *cobra.Command) {
	if !cmd.Flags().Changed("timeout") {
		c.quorumPatience = router.Defaults().ReadPatience
	}
}

// splitList splits at commas and drops empty items.
func splitList(text string) []string {
	var list []string
	for _, s := range strings.Split(text, ",") {
		if s = strings.TrimSpace(s); s != "" {
			list = append(list, s)
		}
	}
	return list
}

// document reads a request's document: given on the command line, or in a file,
// where "-" is standard input.
func (a *app) document(given, file string) ([]byte, error) {
	switch {
	case given != "" && file != "":
		return nil, usagef("give the document or --file, not both")
	case given == "" && file == "":
		return nil, usagef("no document: give one as an argument or with --file (- is standard input)")
	case given == "-":
		file = "-"
	case given != "":
		return []byte(given), nil
	}
	in, err := a.openFile(file)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	doc, err := io.ReadAll(io.LimitReader(in, maxDocumentBytes+1))
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w", file, err)
	}
	if len(doc) > maxDocumentBytes {
		return nil, fmt.Errorf("%s is larger than %d bytes", file, maxDocumentBytes)
	}
	return doc, nil
}

func (a *app) openFile(file string) (io.ReadCloser, error) {
	if file == "-" {
		return io.NopCloser(a.in), nil
	}
	f, err := os.Open(file)
	if err != nil {
		return nil, usagef("%w", err)
	}
	return f, nil
}
