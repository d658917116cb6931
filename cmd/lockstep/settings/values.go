package settings

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"time"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/units"
)

// keyword makes a word from a fixed list comparable: INFO is info.
func keyword(text string) string { return strings.ToLower(strings.TrimSpace(text)) }

func setBool(field *bool, text string) (err error) {
	*field, err = units.Bool(text)
	return err
}

func setDuration(field *time.Duration, text string) (err error) {
	*field, err = units.Duration(text)
	return err
}

func setInt[T int | int64 | uint64](field *T, text string) error {
	v, err := strconv.ParseInt(strings.ReplaceAll(strings.TrimSpace(text), "_", ""), 10, 64)
	if err != nil {
		return fmt.Errorf("%q is not a whole number: write only digits, such as 8", text)
	}
	return setInRange(field, v)
}

func setBytes[T int | int64 | uint64](field *T, text string) error {
	v, err := units.Bytes(text)
	if err != nil {
		return err
	}
	return setInRange(field, v)
}

func setInRange[T int | int64 | uint64](field *T, v int64) error {
	switch {
	case v < 0:
		return fmt.Errorf("%d: must not be negative", v)
	case int64(T(v)) != v:
		return fmt.Errorf("%d is too large for this machine", v)
	}
	*field = T(v)
	return nil
}

// SetLevel parses the name of a log level.
func SetLevel(field *slog.Level, text string) error {
	levels := map[string]slog.Level{"debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn, "warning": slog.LevelWarn, "error": slog.LevelError}
	v, ok := levels[keyword(text)]
	if !ok {
		return fmt.Errorf("%q: must be debug, info, warn or error", text)
	}
	*field = v
	return nil
}

func setFormat(field *string, text string) error {
	word := keyword(text)
	if word != "text" && word != "json" {
		return fmt.Errorf("%q: must be text or json", text)
	}
	*field = word
	return nil
}

// setSecrets replaces the error of ParsePairs, which quotes its input.
func setSecrets(c *Config, text string) (err error) {
	if c.Node.Secrets, err = cli.ParsePairs(cli.SplitList(text)); err != nil {
		return errors.New("write NAME=VALUE, with each name once and no comma in a value")
	}
	return nil
}

// setMirrorTargets replaces that error too, because an address may have a password.
func setMirrorTargets(c *Config, text string) (err error) {
	if c.Node.MirrorTargets, err = cli.ParsePairs(cli.SplitList(text)); err != nil {
		return errors.New("write NAME=URL, with each name once and no comma in an address")
	}
	return nil
}

// CheckDebugAddress accepts only loopback, because profiles are revealing and expensive.
func CheckDebugAddress(text string) error {
	host, _, err := net.SplitHostPort(text)
	if err != nil || !IsLoopback(host) {
		return fmt.Errorf("%q: write a loopback address, such as 127.0.0.1:7600: anyone who reaches it can profile the node", text)
	}
	return nil
}

// IsLoopback reports whether a host is this machine, without looking it up.
func IsLoopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}
