package main

import (
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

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

func setLevel(field *slog.Level, text string) error {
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

// unitFlag parses a flag's text with package units, and passes it on in Go's form.
type unitFlag[T any] struct {
	pflag.Value
	parse func(string) (T, error)
}

func (f unitFlag[T]) Set(text string) error {
	v, err := f.parse(text)
	if err != nil {
		return err
	}
	return f.Value.Set(fmt.Sprint(v))
}

// acceptUnits lets the flags of a command and its subcommands accept what settings do: 30d, yes.
func acceptUnits(c *cobra.Command) {
	c.Flags().VisitAll(func(f *pflag.Flag) {
		switch f.Value.Type() {
		case "bool":
			f.Value = unitFlag[bool]{f.Value, units.Bool}
		case "duration":
			f.Value = unitFlag[time.Duration]{f.Value, units.Duration}
			if f.DefValue == "0s" {
				f.DefValue = "0" // or --help would show it as a default
			}
		}
	})
	for _, sub := range c.Commands() {
		acceptUnits(sub)
	}
}
