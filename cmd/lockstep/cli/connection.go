package cli

import (
	"context"
	"crypto/tls"
	"os"
	"time"

	"github.com/spf13/cobra"

	"lockstep/router"
	"lockstep/router/client"
	"lockstep/txlog/cert"
)

// defaultServer is the first node of lockstep dev.
const defaultServer = "127.0.0.1:7400"

// Connection holds the flags of every command that talks to a cluster.
type Connection struct {
	servers, nearby  string
	Timeout          time.Duration
	quorumPatience   time.Duration
	Files            cert.Files
	Token, tokenFile string
}

// AddFlags adds --server, --nearby, --timeout and the flags for certificates and tokens to a command.
func (c *Connection) AddFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&c.servers, "server", "", "nodes to ask, `ADDR[,ADDR...]`, tried in turn (LOCKSTEP_SERVER; default "+defaultServer+")")
	cmd.Flags().StringVar(&c.nearby, "nearby", "", "those of the servers that reads ask first, `ADDR[,ADDR...]`")
	cmd.Flags().StringVar(&c.Files.CA, "cacert", "", "use HTTPS and trust the authority in `FILE` (LOCKSTEP_CACERT)")
	cmd.Flags().StringVar(&c.Files.Cert, "cert", "", "client certificate `FILE` (LOCKSTEP_CERT)")
	cmd.Flags().StringVar(&c.Files.Key, "key", "", "private key `FILE` of --cert (LOCKSTEP_KEY)")
	cmd.Flags().StringVar(&c.Token, "token", "", "authentication token; other users can see command lines, so prefer LOCKSTEP_TOKEN")
	cmd.Flags().StringVar(&c.tokenFile, "token-file", "", "the `FILE` that holds the token (LOCKSTEP_TOKEN_FILE)")
	cmd.Flags().DurationVar(&c.Timeout, "timeout", client.DefaultTimeout, "how long to wait for an answer")
	c.attachTo(cmd)
}

// Client creates a client from the flags and the environment.
func (c *Connection) Client() (*client.Client, error) {
	if c.Timeout <= 0 {
		return nil, Usagef("--timeout: must be positive, for example 30s")
	}
	source, servers := "--server", c.servers
	if servers == "" {
		source, servers = "LOCKSTEP_SERVER", os.Getenv("LOCKSTEP_SERVER")
	}
	if servers == "" {
		servers = defaultServer
	}
	if c.nearby != "" {
		source += ", --nearby"
	}
	settings, err := c.secure()
	if err != nil {
		return nil, err
	}
	token, err := c.FindToken()
	if err != nil {
		return nil, err
	}
	cl, err := client.New(client.Config{
		TLS:       settings,
		Token:     token,
		Servers:   SplitList(servers),
		Nearby:    SplitList(c.nearby),
		Timeout:   c.Timeout,
		UserAgent: "lockstep",

		QuorumPatience: c.quorumPatience,
	})
	if err != nil {
		return nil, Usagef("%s: %w", source, err)
	}
	return cl, nil
}

// secure returns the TLS configuration, or nil if no flag or variable names a file.
func (c *Connection) secure() (*tls.Config, error) {
	files := c.Files.OrNamed(os.Getenv)
	if files == (cert.Files{}) {
		return nil, nil
	}
	settings, err := cert.ForClient(files)
	if err != nil {
		return nil, Usagef("--cacert, --cert, --key: %w", err)
	}
	return settings, nil
}

// FindToken returns the token to send. Flags override the environment.
func (c *Connection) FindToken() (string, error) {
	token, err := client.TokenOf(c.Token, c.tokenFile, os.Getenv)
	if err != nil {
		return "", Usagef("%w", err)
	}
	return token, nil
}

// Context bounds a command by its --timeout.
func (c *Connection) Context(cmd *cobra.Command) (context.Context, context.CancelFunc) {
	return context.WithTimeout(cmd.Context(), c.Timeout)
}

// Open returns a client and a context that ends after --timeout. release frees both.
func (c *Connection) Open(cmd *cobra.Command) (ctx context.Context, cl *client.Client, release func(), err error) {
	if cl, err = c.Client(); err != nil {
		return nil, nil, nil, err
	}
	ctx, cancel := c.Context(cmd)
	return ctx, cl, func() { cancel(); cl.Close() }, nil
}

// NeedsMajority makes a command give up on a missing majority as soon as a node does, unless the
// user chose a --timeout.
func (c *Connection) NeedsMajority(cmd *cobra.Command) {
	if !cmd.Flags().Changed("timeout") {
		c.quorumPatience = router.Defaults().ReadPatience
	}
}
