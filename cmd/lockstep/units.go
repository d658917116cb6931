package main

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockstep/router/units"
)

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
