package main

import (
	"errors"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// selectors are the flags that choose data. If a second one replaced the first, a command could reach another tenant.
var selectors = []string{"where", "filter", "calls", "files", "prefix"}

// singleFlag refuses a second value.
type singleFlag struct {
	pflag.Value
	flag *pflag.Flag
}

func (f singleFlag) Set(text string) error {
	if f.flag.Changed && text != f.String() {
		return errors.New("it is given twice: give one folder, or one expression that joins the conditions with && or ||")
	}
	return f.Value.Set(text)
}

func refuseRepeatedSelectors(c *cobra.Command) {
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Value.Type() == "string" && slices.Contains(selectors, f.Name) {
			f.Value = singleFlag{f.Value, f}
		}
	})
	for _, sub := range c.Commands() {
		refuseRepeatedSelectors(sub)
	}
}
