package run

import (
	"archive/tar"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/settings"
	"lockstep/router/client"
	"lockstep/txlog/outfile"
)

// defaultDebug is the debug address in the packaged configuration.
const defaultDebug = "127.0.0.1:7600"

func debugCommand(a *cli.App) *cobra.Command {
	return a.ParentCommand("debug", "Change a node's log level, or collect diagnostics", debugLevel(a), debugBundle(a))
}

func debugLevel(a *cli.App) *cobra.Command {
	var address string
	c := &cobra.Command{
		Use:   "level [debug|info|warn|error]",
		Short: "Show or change how much a running node logs",
		Long: `Show or change a node's log level. The change lasts until a restart. The node must run
on this machine with --debug ADDR.`,
		Example: `  lockstep debug level debug
  lockstep debug level info --debug 127.0.0.1:7600`,
		Args: cobra.MaximumNArgs(1),
		RunE: a.Runs(func(cmd *cobra.Command, args []string) error {
			method, body := http.MethodGet, ""
			if len(args) == 1 {
				method, body = http.MethodPut, args[0]
			}
			text, err := askDebug(cmd.Context(), method, address, "/level", body, 10*time.Second)
			if err != nil {
				return err
			}
			_, err = a.Out.Write(text)
			return err
		}),
	}
	debugFlag(c, &address)
	return c
}

func debugFlag(c *cobra.Command, address *string) {
	is := cmp.Or(os.Getenv("LOCKSTEP_DEBUG"), defaultDebug)
	c.Flags().StringVar(address, "debug", is, "the node's debug address `ADDR` (LOCKSTEP_DEBUG)")
}

// maxDebugBytes bounds an answer: a profile of a large node has some megabytes.
const maxDebugBytes = 256 << 20

// askDebug sends a request to the debug address of a local node.
func askDebug(ctx context.Context, method, address, path, body string, timeout time.Duration) ([]byte, error) {
	if err := settings.CheckDebugAddress(address); err != nil {
		return nil, cli.Usagef("--debug: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	rq, err := http.NewRequestWithContext(ctx, method, "http://"+address+path, strings.NewReader(body))
	if err != nil {
		return nil, cli.Usagef("--debug: %w", err)
	}
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}} // no proxy: it is this machine
	rs, err := client.Do(rq)
	if err != nil {
		return nil, fmt.Errorf("no node answers at %s: %w; the node must run with --debug ADDR", address, err)
	}
	defer rs.Body.Close()
	text, err := io.ReadAll(io.LimitReader(rs.Body, maxDebugBytes))
	if err != nil {
		return nil, fmt.Errorf("reading %s of the node at %s: %w", path, address, err)
	}
	if rs.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the node at %s: %s", address, strings.TrimSpace(string(text)))
	}
	return text, nil
}

// bundle is an archive of diagnostics. It never contains rows, transaction params, task payloads
// or commands, tokens, or process flags.
type bundle struct {
	folder string
	tar    *tar.Writer
	now    time.Time
	index  strings.Builder // one line per file, with the reason if it is missing
}

// add stores a file, or notes why it is missing.
func (b *bundle) add(name string, text []byte, failure error) error {
	if failure != nil {
		fmt.Fprintf(&b.index, "%-32s missing: %v\n", name, failure)
		return nil
	}
	fmt.Fprintf(&b.index, "%-32s %d bytes\n", name, len(text))
	return b.write(name, text)
}

func (b *bundle) write(name string, text []byte) error {
	head := &tar.Header{Name: b.folder + "/" + name, Mode: 0o600, Size: int64(len(text)), ModTime: b.now, Format: tar.FormatPAX}
	if err := b.tar.WriteHeader(head); err != nil {
		return err
	}
	_, err := b.tar.Write(text)
	return err
}

func debugBundle(a *cli.App) *cobra.Command {
	var (
		conn    cli.Connection
		address string
		file    string
		profile time.Duration
	)
	c := &cobra.Command{
		Use:   "bundle",
		Short: "Collect diagnostics in one archive",
		Long: `Collect the status, metrics, settings and policies of all reachable nodes in one .tar.gz
archive. If a node runs on this machine with --debug ADDR, its recent log and its
profiles are included.

The archive contains no rows, transaction params, task payloads or commands, or tokens.
It does contain addresses, log lines, and the names of groups, nodes, tables and tasks.`,
		Example: `  lockstep debug bundle
  lockstep debug bundle --file trouble.tar.gz --profile 30s`,
		Args: cobra.NoArgs,
		RunE: a.Runs(func(cmd *cobra.Command, _ []string) (err error) {
			if profile < time.Second || profile > 5*time.Minute {
				return cli.Usagef("--profile: must be from 1s to 5m")
			}
			cl, err := conn.Client()
			if err != nil {
				return err
			}
			defer cl.Close()
			now := time.Now().UTC()
			folder := "lockstep-" + now.Format("20060102-150405")
			file = cmp.Or(file, folder+".tar.gz")
			out, err := a.OutFile(file, outfile.CreateNew)
			if err != nil {
				return cli.Usagef("%w; name another with --file", err)
			}
			defer out.Discard()
			stop := a.Waiting("collecting")
			defer stop()
			zip := gzip.NewWriter(out)
			b := &bundle{folder: folder, tar: tar.NewWriter(zip), now: now}
			err = b.collect(cmd.Context(), cl, conn.Timeout, address, profile)
			if err = errors.Join(err, b.tar.Close(), zip.Close()); err == nil {
				err = out.Commit()
			}
			if err != nil {
				return fmt.Errorf("writing %s: %w", file, err)
			}
			stop()
			report := a.Out
			if cli.IsOutput(file) {
				report = a.Err
			}
			_, err = fmt.Fprintf(report, "%s\n%s", file, b.index.String())
			return err
		}),
	}
	conn.AddFlags(c)
	debugFlag(c, &address)
	c.Flags().StringVar(&file, "file", "", "write the archive to `FILE`, which must be new; - is standard output (default lockstep-TIME.tar.gz here)")
	c.Flags().DurationVar(&profile, "profile", 5*time.Second, "duration of the CPU profile")
	return c
}

// collect fetches all parts and notes the missing ones in the index.
func (b *bundle) collect(ctx context.Context, cl *client.Client, timeout time.Duration, address string, profile time.Duration) error {
	fetch := func(name, server, path string) error {
		asked, cancel := context.WithTimeout(ctx, min(timeout, 10*time.Second))
		defer cancel()
		text, err := cl.Fetch(asked, server, path)
		return b.add(name, text, err)
	}
	var errs []error
	note := func(err error) { errs = append(errs, err) }
	asked, cancel := context.WithTimeout(ctx, min(timeout, 10*time.Second))
	s, err := cl.Status(asked)
	cancel()
	if err != nil {
		note(b.add("status.json", nil, err))
		s = &client.Status{}
	} else {
		note(b.add("status.json", s.Raw, nil))
		from := cl.Servers()[0]
		note(fetch("nodes.json", from, "/v1/nodes"))
		note(fetch("policies.json", from, "/v1/policies"))
		for _, g := range s.Groups {
			note(fetch("groups/"+g.Name+"/settings.json", from, "/v1/groups/"+g.Name+"/settings"))
		}
	}
	for _, n := range s.Nodes {
		note(fetch("nodes/"+n.Name+"/metrics.txt", n.HTTP, "/metrics"))
		note(fetch("nodes/"+n.Name+"/status.json", n.HTTP, "/v1/status"))
	}
	for _, part := range []struct{ name, path string }{
		{"log.txt", "/log"}, {"goroutines.txt", "/debug/pprof/goroutine?debug=2"}, {"heap.pprof", "/debug/pprof/heap"},
		{"mutex.pprof", "/debug/pprof/mutex"}, {"cpu.pprof", fmt.Sprintf("/debug/pprof/profile?seconds=%d", int(profile.Seconds()))},
	} {
		text, err := askDebug(ctx, "GET", address, part.path, "", profile+30*time.Second)
		note(b.add("process/"+part.name, text, err))
		if err != nil {
			break // the others would fail too
		}
	}
	note(b.write("index.txt", []byte("lockstep "+cli.Version()+"\n\n"+b.index.String())))
	return errors.Join(errs...)
}
