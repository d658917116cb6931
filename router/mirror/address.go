package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	connectTime = 10 * time.Second
	// keepAlive makes both sides notice a lost host after about four times as long.
	keepAlive = 5 * time.Second
)

// usualOptions are options of libpq that our library lacks, with the values that ask for what it does anyway.
var usualOptions = map[string][]string{
	"gssencmode": {"disable", "prefer"}, "gssdelegation": {"0"}, "sslcompression": {"0"}, "requiressl": {"0"},
	"load_balance_hosts": {"disable"}, "ssl_min_protocol_version": {"TLSv1", "TLSv1.1", "TLSv1.2"}, "ssl_max_protocol_version": {"TLSv1.3"},
}

// CheckTarget returns an error if a target's address is invalid. The error has no password.
func CheckTarget(address string) error {
	_, err := parseTarget(address)
	return err
}

// parseTarget reads an address as psql does. Options that it doesn't take go to the server, which refuses unknown ones.
func parseTarget(address string) (*pgx.ConnConfig, error) {
	c, err := pgx.ParseConfig(address)
	if err == nil {
		c, err = useHostAddress(c)
	}
	if err != nil || strings.TrimSpace(address) == "" { // the library's message may quote a password
		return nil, errors.New("the target is no address of PostgreSQL, or names a file that can't be read: write postgres://USER:PASSWORD@HOST:PORT/DATABASE, with %XX for special characters")
	}
	c.ConnectTimeout = cmp.Or(c.ConnectTimeout, connectTime)
	options := c.RuntimeParams
	for name, values := range usualOptions {
		if slices.Contains(values, options[name]) {
			delete(options, name)
		}
	}
	delete(options, "fallback_application_name") // the mirror names its session itself
	number := func(name string, usual int) int {
		n, err := strconv.Atoi(options[name])
		if err != nil {
			return usual
		}
		delete(options, name)
		return n
	}
	seconds := func(name string) time.Duration {
		return time.Duration(number(name, int(keepAlive.Seconds()))) * time.Second
	}
	dialer := net.Dialer{KeepAlive: -1, KeepAliveConfig: net.KeepAliveConfig{
		Enable: number("keepalives", 1) != 0, Idle: seconds("keepalives_idle"), Interval: seconds("keepalives_interval"), Count: number("keepalives_count", 3),
	}}
	c.DialFunc, options["client_encoding"] = dialer.DialContext, "UTF8"
	c.DefaultQueryExecMode = pgx.QueryExecModeCacheDescribe // named statements would stay in a pool's session
	return c, nil
}

// useHostAddress applies the option hostaddr, which replaces the lookup of the host's name.
func useHostAddress(c *pgx.ConnConfig) (_ *pgx.ConnConfig, err error) {
	ip, bad := netip.ParseAddr(c.RuntimeParams["hostaddr"])
	if bad != nil {
		return c, nil
	}
	if address := c.ConnString(); strings.HasPrefix(c.Host, "/") { // the library has turned TLS off for that socket
		separator := " "
		if strings.HasPrefix(address, "postgres") {
			separator = "&"
		}
		if c, err = pgx.ParseConfig(address + separator + "host=" + ip.String()); err != nil {
			return nil, err
		}
	}
	delete(c.RuntimeParams, "hostaddr")
	c.LookupFunc = func(context.Context, string) ([]string, error) { return []string{ip.String()}, nil }
	return c, nil
}

// CheckSchema returns an error if PostgreSQL can't have a schema of that name.
func CheckSchema(name string) error {
	if len(name) > maxName || strings.HasPrefix(name, "pg_") || name == "information_schema" || strings.ContainsRune(name, 0) {
		return fmt.Errorf("PostgreSQL can't have a schema %q: choose a name of up to %d bytes that doesn't begin with pg_, with --schema", name, maxName)
	}
	return nil
}
