package cli

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net/http"
	"os"
	"os/signal"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"lockstep/router"
	"lockstep/router/client"
	"lockstep/router/version"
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
	hurried          bool
	// Follows makes the client say on standard error that it waits through an outage.
	Follows bool
	// WithoutToken makes new clients send no token, whatever was given.
	WithoutToken bool
	// TypedExpressions is as in client.Config.
	TypedExpressions bool

	command     *cobra.Command // gets the warnings
	contextName string         // in --context
	choosing    sync.Once
	used        usedContext
	unusable    error

	// Files are read only once, because they may be pipes.
	tokenRead readOnce[[2]string, string]
	tlsRead   readOnce[cert.Files, *tls.Config]
}

// readOnce keeps what was last read, for as long as its source is the same.
type readOnce[S comparable, V any] struct {
	mu     sync.Mutex
	source *S
	value  V
}

func (r *readOnce[S, V]) get(source S, read func() (V, error)) (V, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.source == nil || *r.source != source {
		value, err := read()
		if err != nil {
			return value, err
		}
		r.source, r.value = &source, value
	}
	return r.value, nil
}

// AddFlags adds --context, --server, --nearby, --timeout and the flags for certificates and tokens to a command.
func (c *Connection) AddFlags(cmd *cobra.Command) {
	c.command = cmd
	cmd.Flags().Var(contextFlag{c}, "context", "take what the other flags leave out from this `CONTEXT`, or none (LOCKSTEP_CONTEXT; default: the current one)")
	cmd.Flags().StringVar(&c.servers, "server", "", "nodes to ask, `ADDR[,ADDR...]`, tried in turn (LOCKSTEP_SERVER; default "+defaultServer+")")
	cmd.Flags().StringVar(&c.nearby, "nearby", "", "those of the servers that reads ask first, `ADDR[,ADDR...]`")
	cmd.Flags().StringVar(&c.Files.CA, "cacert", "", "use HTTPS and trust the authority in `FILE` (LOCKSTEP_CACERT)")
	cmd.Flags().StringVar(&c.Files.Cert, "cert", "", "client certificate `FILE` (LOCKSTEP_CERT)")
	cmd.Flags().StringVar(&c.Files.Key, "key", "", "private key `FILE` of --cert (LOCKSTEP_KEY)")
	cmd.Flags().StringVar(&c.Token, "token", "", "authentication token; other users can see command lines, so prefer LOCKSTEP_TOKEN")
	cmd.Flags().StringVar(&c.tokenFile, "token-file", "", "the `FILE` that holds the token (LOCKSTEP_TOKEN_FILE)")
	cmd.Flags().DurationVar(&c.Timeout, "timeout", client.DefaultTimeout, "how long to wait for an answer")
}

// givenServers returns the addresses in the flag or the variable, and which of them it was.
func (c *Connection) givenServers() (source string, servers []string) {
	if c.servers != "" {
		return "--server", SplitList(c.servers)
	}
	return "LOCKSTEP_SERVER", SplitList(os.Getenv("LOCKSTEP_SERVER"))
}

// Client creates a client from the flags, the environment and the context.
func (c *Connection) Client() (*client.Client, error) {
	if c.Timeout <= 0 {
		return nil, Usagef("--timeout: must be positive, for example 30s")
	}
	used, err := c.usedContext()
	if err != nil {
		return nil, err
	}
	cfg := client.Config{Nearby: SplitList(c.nearby), Timeout: c.Timeout, UserAgent: "lockstep/" + version.String(), QuorumPatience: c.quorumPatience}
	cfg.TypedExpressions = c.TypedExpressions
	source, servers := c.givenServers()
	switch {
	case c.servers != "" || os.Getenv("LOCKSTEP_SERVER") != "":
		cfg.Servers = servers
	case used.name != "":
		source, cfg.Servers = "the context "+used.name, used.Servers
		if c.nearby == "" {
			cfg.Nearby = used.Nearby
		}
	default:
		cfg.Servers = []string{defaultServer}
	}
	if c.nearby != "" {
		source += ", --nearby"
	}
	if c.Follows {
		cfg.OnRetry = c.outageNotice()
	}
	if c.hurried {
		cfg.AttemptTimeout, cfg.DialPatience = c.Timeout/3, c.Timeout/10
	}
	var lendsCert, lendsToken bool
	if cfg.TLS, lendsCert, err = c.secure(used); err != nil {
		return nil, err
	}
	if cfg.Token, lendsToken, err = c.token(used); err != nil {
		return nil, err
	}
	if c.WithoutToken {
		cfg.Token = ""
	}
	if lendsCert || lendsToken {
		cfg.MayFetch = used.mayFetch(cfg.TLS != nil)
	}
	cfg.Transport = c.transport()
	aimAtOwner(&cfg)
	if err := c.asUser(&cfg); err != nil {
		return nil, err
	}
	cl, err := client.New(cfg)
	if err != nil {
		return nil, Usagef("%s: %w", source, err)
	}
	return cl, nil
}

// transport returns App.Transport, if an app runs the command.
func (c *Connection) transport() http.RoundTripper {
	if c.command == nil || c.command.Context() == nil {
		return nil
	}
	transport, _ := c.command.Context().Value(transportKey{}).(http.RoundTripper)
	return transport
}

// outageNotice reports failures that last longer than a failover, once for each series of them.
func (c *Connection) outageNotice() func(server string, err error) {
	const lasting, over = 3 * time.Second, 10 * time.Second
	var first, last time.Time
	return func(_ string, err error) {
		now := time.Now()
		if now.Sub(last) > over {
			first = now
		}
		hangs := first.Equal(now) && errors.Is(err, context.DeadlineExceeded) // such failures are far apart
		if hangs || last.Sub(first) < lasting && now.Sub(first) >= lasting {
			c.command.PrintErrln("lockstep: waiting for a node, to continue without a gap:", Plain(err.Error()))
		}
		last = now
	}
}

// identifies reports whether requests may name a caller. Client has reported the errors.
func (c *Connection) identifies() bool {
	used, _ := c.usedContext()
	token, _, _ := c.token(used)
	secured, _, _ := c.secure(used)
	return token != "" || secured != nil
}

// secure returns the TLS configuration, or nil if nothing names a file. lent is true if the client
// certificate is the context's.
func (c *Connection) secure(used usedContext) (settings *tls.Config, lent bool, err error) {
	given := c.Files.OrNamed(os.Getenv)
	files, source := given, "--cacert, --cert, --key"
	files.CA = cmp.Or(files.CA, used.CACert)
	if lent = files.Cert == "" && files.Key == "" && used.Cert != ""; lent {
		files.Cert, files.Key = used.Cert, used.Key
	}
	if files == (cert.Files{}) {
		return nil, false, nil
	}
	if files != given {
		source += " of the context " + used.name
	}
	if settings, err = c.tlsRead.get(files, func() (*tls.Config, error) { return cert.ForClient(files) }); err != nil {
		return nil, false, Usagef("%s: %w", source, err)
	}
	return settings.Clone(), lent, nil
}

// FindToken returns the token to send. Flags override the environment, which overrides the context.
func (c *Connection) FindToken() (string, error) {
	used, err := c.usedContext()
	if err != nil {
		return "", err
	}
	token, _, err := c.token(used)
	return token, err
}

// token is like FindToken. lent is true if the token is the context's.
func (c *Connection) token(used usedContext) (token string, lent bool, err error) {
	if used.TokenFile != "" && cmp.Or(c.Token, c.tokenFile, os.Getenv("LOCKSTEP_TOKEN"), os.Getenv("LOCKSTEP_TOKEN_FILE")) == "" {
		if token, err = c.readToken("", used.TokenFile); err != nil {
			return "", false, Usagef("the context %s: %w: name another file with lockstep context set %[1]s --token-file FILE", used.name, err)
		}
		return token, true, nil
	}
	if token, err = c.readToken(c.Token, c.tokenFile); err != nil {
		return "", false, Usagef("%w", err)
	}
	return token, false, nil
}

func (c *Connection) readToken(token, file string) (string, error) {
	return c.tokenRead.get([2]string{token, file}, func() (string, error) { return client.TokenOf(token, file, os.Getenv) })
}

// UseToken replaces the token that was given, for new clients.
func (c *Connection) UseToken(token string) { c.Token, c.tokenFile = token, "" }

// RenewToken reads the token's file again, unless that is a pipe. It reports whether new clients get another token.
func (c *Connection) RenewToken() bool {
	r := &c.tokenRead
	r.mu.Lock()
	defer r.mu.Unlock()
	if info, err := os.Stat(cmp.Or(r.source[1], os.Getenv("LOCKSTEP_TOKEN_FILE"))); err != nil || !info.Mode().IsRegular() {
		return false
	}
	old := r.value
	fresh, _ := client.TokenOf(r.source[0], r.source[1], os.Getenv) // without one, the refusal of the old token stands
	r.value = cmp.Or(fresh, old)
	return r.value != old
}

// Hurry makes a command give up after limit. It moves on from a silent node in time, and doesn't wait
// for nodes to start.
func (c *Connection) Hurry(limit time.Duration) { c.Timeout, c.hurried = limit, true }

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

// OpenUntilInterrupt is like Open, but its context ends at Ctrl-C.
func (c *Connection) OpenUntilInterrupt(cmd *cobra.Command) (ctx context.Context, cl *client.Client, release func(), err error) {
	if cl, err = c.Client(); err != nil {
		return nil, nil, nil, err
	}
	ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt)
	return ctx, cl, func() { stop(); cl.Close() }, nil
}

// NeedsMajority makes a command give up on a missing majority as soon as a node does, unless the
// user chose a --timeout.
func (c *Connection) NeedsMajority(cmd *cobra.Command) {
	if !cmd.Flags().Changed("timeout") {
		c.quorumPatience = router.Defaults().ReadPatience
	}
}
