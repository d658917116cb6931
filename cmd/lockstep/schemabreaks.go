package main

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"lockstep/router/client"
)

// dependants is the part of a plan that lists what a change breaks.
type dependants struct {
	Dependants []struct{ Kind, Name, Detail string } `json:"dependants"`
	More       int                                   `json:"more_dependants"`
}

func (d *dependants) sentences() (lines []string) {
	for _, one := range d.Dependants {
		lines = append(lines, one.Detail)
	}
	if d.More > 0 {
		lines = append(lines, fmt.Sprintf("%d more", d.More))
	}
	return lines
}

// refuseFlag is --drops or --breaks. Like the API's parameter, it has one value.
type refuseFlag struct{ set *bool }

func (f refuseFlag) Type() string { return "refuse" }

func (f refuseFlag) String() string {
	if f.set != nil && *f.set {
		return "refuse"
	}
	return ""
}

func (f refuseFlag) Set(text string) error {
	if *f.set = text == "refuse"; !*f.set {
		return errors.New("write refuse")
	}
	return nil
}

func breaksFlag(c *cobra.Command, refuse *bool) {
	c.Flags().Var(refuseFlag{refuse}, "breaks", "fail if the change breaks callers, roles, delayed calls, consumers or readers of the feed")
}

func refusalFlags(c *cobra.Command, o *client.SchemaOptions) {
	c.Flags().Var(refuseFlag{&o.RefuseDrops}, "drops", "fail if the change drops or deletes data")
	breaksFlag(c, &o.RefuseBreaks)
}

// warnOfBreaks prints what a change breaks to standard error, which a script's log has whatever
// becomes of the output. It takes the result of the request.
func warnOfBreaks(a *app, group string, answer json.RawMessage, err error) {
	if p, ok := errors.AsType[*client.Problem](err); ok && p.Code == codeBreaks {
		answer = p.Raw
	}
	var result struct{ Plan dependants }
	if json.Unmarshal(answer, &result) != nil {
		return
	}
	for _, line := range result.Plan.sentences() {
		fmt.Fprintf(a.err, "%s: warning: %s\n", group, plain(line))
	}
}

// The codes of refusals that have a plan.
const (
	codeDrops  = "drops_data"
	codeBreaks = "breaks_dependants"
)
