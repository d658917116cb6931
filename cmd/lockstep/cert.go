package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/txlog/cert"
)

// authorityName is what the authority's files are called.
const authorityName = "ca"

// ownHosts are names that a machine has for itself, which every node answers to.
var ownHosts = [...]string{"localhost", "127.0.0.1", "::1"}

// making holds the flags of the commands that make certificates.
type making struct {
	dir  string
	days int
	over bool
}

func (m *making) flags(c *cobra.Command, lasts time.Duration) {
	c.Flags().StringVar(&m.dir, "dir", ".", "`FOLDER` of the files: ca.crt and ca.key, and what is made")
	c.Flags().IntVar(&m.days, "days", int(lasts/(24*time.Hour)), "for how many days it is good")
	c.Flags().BoolVar(&m.over, "overwrite", false, "replace files that are there")
}

func (m *making) lasts() (time.Duration, error) {
	const most = 100 * 365
	if m.days < 1 || m.days > most {
		return 0, usagef("--days: must be 1 to %d", most)
	}
	return time.Duration(m.days) * 24 * time.Hour, nil
}

func (m *making) files(name string) (certFile, keyFile string) {
	return filepath.Join(m.dir, name+".crt"), filepath.Join(m.dir, name+".key")
}

func (a *app) certCommand() *cobra.Command {
	c := a.family("cert", "Make the certificates by which nodes and clients know each other",
		a.certAuthority(), a.certNode(), a.certClient(), a.certRevoke(), a.certShow())
	c.Long = `Make certificates for a cluster that has none: an authority of its own, and what it
signs. Nodes take certificates that are replaced while they run; so do it before they
end, of which "lockstep status" speaks 30 days ahead.

ca.key signs whoever holds it into the cluster: keep it away from the nodes.`
	c.Example = `  lockstep cert ca
  lockstep cert node n1 --host 10.0.0.1,n1.example.org
  lockstep cert client alice
  lockstep cert revoke alice
  lockstep cert show ca.crt n1.crt alice.crt`
	return c
}

func (a *app) certAuthority() *cobra.Command {
	var m making
	var name string
	c := &cobra.Command{
		Use:   "ca",
		Short: "Make a cluster's authority: ca.crt, which all need, ca.key, which signs, and ca.crl, an empty list of what was revoked",
		Args:  cobra.NoArgs,
		RunE: a.runs(func(*cobra.Command, []string) error {
			lasts, err := m.lasts()
			if err != nil {
				return err
			}
			if name == "" {
				name = "Lockstep " + time.Now().UTC().Format(time.DateOnly)
			}
			by, pair, err := cert.NewAuthority(name, time.Now(), lasts)
			if err != nil {
				return usagef("--name: %w", err)
			}
			if err := a.keepPair(&m, authorityName, pair); err != nil {
				return err
			}
			list, err := by.NewList(nil, nil) // empty: nodes can be started with it
			if err != nil {
				return err
			}
			return cert.WriteList(m.list(), list)
		}),
	}
	m.flags(c, cert.AuthorityLasts)
	c.Flags().StringVar(&name, "name", "", "what it is called (default: by the day)")
	return c
}

func (a *app) certNode() *cobra.Command {
	var m making
	var hosts []string
	c := &cobra.Command{
		Use:   "node NAME --host HOST,...",
		Short: "Make a node's certificate: NAME.crt and NAME.key",
		Long: `Make a node's certificate, with which it joins its cluster and serves clients. NAME is
the node's, as "lockstep serve --name" has it; hosts are the names and addresses by which
clients reach it, beside localhost.`,
		Args: cobra.ExactArgs(1),
		RunE: a.runs(func(_ *cobra.Command, args []string) error {
			for _, host := range hosts {
				if _, err := cert.ParseHost(host); err != nil {
					return usagef("--host: %w", err)
				}
			}
			return a.signed(&m, args[0], func(by *cert.Authority, lasts time.Duration) (cert.Pair, error) {
				return by.Node(args[0], append(hosts, ownHosts[:]...), lasts)
			})
		}),
	}
	m.flags(c, cert.Lasts)
	c.Flags().StringSliceVar(&hosts, "host", nil, "`HOSTS` by which clients reach the node: names or addresses")
	return c
}

func (a *app) certClient() *cobra.Command {
	var m making
	c := &cobra.Command{
		Use:   "client NAME",
		Short: "Make a client's certificate: NAME.crt and NAME.key",
		Args:  cobra.ExactArgs(1),
		RunE: a.runs(func(_ *cobra.Command, args []string) error {
			return a.signed(&m, args[0], func(by *cert.Authority, lasts time.Duration) (cert.Pair, error) {
				return by.Client(args[0], lasts)
			})
		}),
	}
	m.flags(c, cert.Lasts)
	return c
}

// list is the authority's list of revoked certificates.
func (m *making) list() string { return filepath.Join(m.dir, authorityName+".crl") }

// authority takes up the one in the folder.
func (m *making) authority() (*cert.Authority, error) {
	pair, err := cert.ReadPair(m.files(authorityName))
	if errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("there is no authority in --dir %s: lockstep cert ca makes one (%w)", m.dir, err)
	}
	if err != nil {
		return nil, err
	}
	return cert.ReadAuthority(pair, time.Now())
}

func (a *app) certRevoke() *cobra.Command {
	var m making
	var numbers []string
	c := &cobra.Command{
		Use:   "revoke NAME|FILE...",
		Short: "Revoke certificates: ca.crl lists them, for all nodes",
		Long: `Put certificates on the authority's list of those that count no more, ca.crl: those of
names in --dir, or in files. One that is lost has its number in what "lockstep cert show
-o json" told of it.

Give the list to all nodes (lockstep serve --crl ca.crl): they take it in within a second,
without a restart, and end the connections that stand on a certificate that is on it.`,
		Example: `  lockstep cert revoke n3
  lockstep cert revoke /backup/alice.crt
  lockstep cert revoke --number 3f2a90c1`,
		RunE: a.runs(func(_ *cobra.Command, args []string) error { return a.revoke(&m, args, numbers) }),
	}
	c.Flags().StringVar(&m.dir, "dir", ".", "`FOLDER` of the authority: ca.crt, ca.key and ca.crl")
	c.Flags().StringSliceVar(&numbers, "number", nil, "the `NUMBER` of a certificate that is not there any more; repeat for more")
	return c
}

func (a *app) revoke(m *making, names, texts []string) error {
	if len(names)+len(texts) == 0 {
		return usagef("name the certificates to revoke, by their names, files or numbers (--number)")
	}
	by, err := m.authority()
	if err != nil {
		return err
	}
	var numbers []*big.Int
	for _, text := range texts {
		n, ok := new(big.Int).SetString(text, 16)
		if !ok || n.Sign() <= 0 {
			return usagef("--number: %q is none: write it as lockstep cert show -o json tells it", text)
		}
		numbers = append(numbers, n)
	}
	for _, name := range names {
		file, _ := m.files(name)
		if _, err := os.Stat(file); err != nil {
			file = name
		}
		text, err := os.ReadFile(file)
		if err != nil {
			return fmt.Errorf("%w: name a file, or give the certificate's number (--number)", err)
		}
		n, err := by.Number(text)
		if err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
		numbers = append(numbers, n)
	}
	before, err := cert.ReadList(m.list())
	if err != nil {
		return err
	}
	list, err := by.NewList(before, numbers)
	if err != nil {
		return fmt.Errorf("%s: %w", m.list(), err)
	}
	if err := cert.WriteList(m.list(), list); err != nil {
		return err
	}
	facts, err := cert.Tell(list)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(a.out, "%s: %d revoked in all; give it to all nodes (--crl), which take it in while they run\n", m.list(), len(facts[0].Revoked))
	return err
}

// signed has the authority in the folder sign a certificate, and keeps that.
func (a *app) signed(m *making, name string, sign func(*cert.Authority, time.Duration) (cert.Pair, error)) error {
	if name == authorityName || strings.ContainsAny(name, `/\`) || strings.HasPrefix(name, ".") {
		return usagef("%q can't be the name of files beside ca.crt and ca.key", name)
	}
	lasts, err := m.lasts()
	if err != nil {
		return err
	}
	by, err := m.authority()
	if err != nil {
		return err
	}
	own, err := sign(by, lasts)
	if err != nil {
		return err
	}
	return a.keepPair(m, name, own)
}

func (a *app) keepPair(m *making, name string, pair cert.Pair) error {
	if err := os.MkdirAll(m.dir, 0o755); err != nil {
		return fmt.Errorf("--dir: %w", err)
	}
	certFile, keyFile := m.files(name)
	if err := pair.Write(certFile, keyFile, m.over); errors.Is(err, os.ErrExist) {
		return fmt.Errorf("%w: --overwrite replaces it, or --dir names another folder", err)
	} else if err != nil {
		return err
	}
	facts, err := cert.Tell(pair.Cert)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(a.out, "%s and %s: %s, until %s\n", certFile, keyFile, whatIs(facts[0]), facts[0].Ends.Format(time.DateOnly))
	return err
}

func whatIs(f cert.Facts) string { return strings.TrimSpace(f.Is + " " + f.Name) }

func (a *app) certShow() *cobra.Command {
	var form format
	c := &cobra.Command{
		Use:   "show FILE...",
		Short: "Tell what certificates are, and when they end",
		Args:  cobra.MinimumNArgs(1),
		RunE: a.runs(func(_ *cobra.Command, args []string) error {
			type entry struct {
				File string `json:"file"`
				cert.Facts
			}
			var all []entry
			for _, file := range args {
				facts, err := cert.TellFile(file)
				if err != nil {
					return err
				}
				for _, f := range facts {
					all = append(all, entry{file, f})
				}
			}
			doc, err := json.Marshal(all)
			if err != nil {
				return fmt.Errorf("writing what the files hold: %w", err)
			}
			return a.show(form, doc, func(w io.Writer) error {
				t := newTable(w, "FILE", "IS", "NAME", "ENDS", "SIGNED BY", "HOSTS")
				for _, e := range all {
					t.add(e.File, e.Is, e.Name, ending(e.Ends, time.Now()), e.Signed, strings.Join(e.Hosts, " "))
				}
				return t.write(w)
			})
		}),
	}
	form.flag(c)
	return c
}

// ending says when a certificate ends, and how far off that is where it matters.
func ending(at, now time.Time) string {
	switch left := at.Sub(now); {
	case at.IsZero():
		return ""
	case left <= 0:
		return at.Format(time.DateOnly) + " (over)"
	case left < cert.Soon:
		return fmt.Sprintf("%s (in %d days)", at.Format(time.DateOnly), int(left/(24*time.Hour)))
	}
	return at.Format(time.DateOnly)
}
