package cli

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockstep/router/client"
)

// maxComparedBytes is above the length of any name. Comparing takes the product of two lengths.
const maxComparedBytes = 256

var (
	missingName = regexp.MustCompile(`\bno (?:table|procedure) "([^"]+)"`)
	// listedNames matches the names with which the server ends a refusal.
	listedNames = regexp.MustCompile(`; (procedures|params|columns) are (\w+(?:, \w+)*)`)
	// missingHere matches the errors of commands that look for a table themselves.
	missingHere  = regexp.MustCompile(`has no table "([^"]+)"; it has (.+)`)
	missingParam = regexp.MustCompile(`the param "(\w+)" \(.*?\) is missing`)
)

// ClosestName returns the group, procedure or table that an error's unknown one may have meant, or
// "". It asks with the caller's own rights, so it finds no name that the caller may not see. Only
// a *client.Problem needs cl.
func ClosestName(ctx context.Context, cl *client.Client, err error) string {
	p, ok := errors.AsType[*client.Problem](err)
	if here := missingHere.FindStringSubmatch(err.Error()); !ok && here != nil {
		return Closest(here[1], strings.Split(here[2], ", "))
	}
	if !ok || p.Step != "" || p.Group == "" {
		return ""
	}
	missing := missingName.FindStringSubmatch(p.Error())
	switch {
	case p.Code == "unknown_group", p.Code == "forbidden" && strings.Contains(p.Detail, p.Group): // strangers don't learn which groups exist
		return Closest(p.Group, groupNames(ctx, cl))
	case missing == nil:
	case p.Code == "unknown_table":
		return Closest(missing[1], slices.Sorted(maps.Keys(ColumnOrder(ctx, cl, p.Group, client.ReadOptions{}))))
	case p.Code == "unknown_procedure":
		return Closest(missing[1], procedureNames(ctx, cl, p))
	}
	return ""
}

func groupNames(ctx context.Context, cl *client.Client) (names []string) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	var doc struct{ Groups []struct{ Name string } }
	if raw, err := cl.Groups(ctx); err != nil || json.Unmarshal(raw, &doc) != nil {
		return nil
	}
	for _, g := range doc.Groups {
		names = append(names, g.Name)
	}
	return names
}

// procedureNames prefers the list in the refusal, which needs no right to the schema. A long one is incomplete.
func procedureNames(ctx context.Context, cl *client.Client, p *client.Problem) (names []string) {
	if listed := listedNames.FindStringSubmatch(p.Error()); listed != nil {
		if names = strings.Split(listed[2], ", "); !strings.Contains(p.Error(), listed[0]+" and others") {
			return names
		}
	}
	var doc struct {
		Procedures map[string]struct{ Private bool }
	}
	_ = json.Unmarshal(schemaAsWritten(ctx, cl, p.Group), &doc) // without it, the list must do
	for _, name := range slices.Sorted(maps.Keys(doc.Procedures)) {
		if !doc.Procedures[name].Private {
			names = append(names, name)
		}
	}
	return names
}

// orderLists gives the params or columns that a refusal lists the schema's order. The server sorts
// them by name, and programs may compare its text.
func orderLists(ctx context.Context, cl *client.Client, group, text string) string {
	orders := map[string]Order{}
	return listedNames.ReplaceAllStringFunc(text, func(list string) string {
		match := listedNames.FindStringSubmatch(list)
		kind, names := match[1], strings.Split(match[2], ", ")
		switch _, asked := orders[kind]; {
		case asked || !slices.IsSorted(names):
		case kind == "params":
			orders[kind] = ParamOrder(ctx, cl, group)
		case kind == "columns":
			orders[kind] = ColumnOrder(ctx, cl, group, client.ReadOptions{})
		}
		if of := orders[kind].owner(names); len(orders[kind][of]) == len(names) && !strings.Contains(text, "the scan goes by") { // an index has its own order
			return "; " + kind + " are " + strings.Join(orders[kind][of], ", ")
		}
		return list
	})
}

// orderMissing reports the missing params of a procedure in the schema's order.
func orderMissing(ctx context.Context, cl *client.Client, group, procedure, text string) string {
	var names []string
	sentences := map[string]string{}
	for _, match := range missingParam.FindAllStringSubmatch(text, -1) {
		names, sentences[match[1]] = append(names, match[1]), match[0]
	}
	if len(names) < 2 {
		return text
	}
	names = ParamOrder(ctx, cl, group).Names(procedure, names)
	return missingParam.ReplaceAllStringFunc(text, func(string) (sentence string) {
		sentence, names = sentences[names[0]], names[1:]
		return sentence
	})
}

// Closest returns the name that differs least from a misspelt one. It returns "" if none is close,
// or if the name is right.
func Closest(misspelt string, names []string) (best string) {
	if len(misspelt) > maxComparedBytes || slices.Contains(names, misspelt) {
		return ""
	}
	misspelt = strings.ToLower(misspelt)
	least := max(1, (len(misspelt)+1)/3) + 1
	for _, name := range names {
		if d := editDistance(misspelt, strings.ToLower(name)); d < least && d < len(misspelt) {
			best, least = name, d
		}
	}
	return Plain(best)
}

// editDistance counts the insertions, deletions, substitutions and swaps of neighbours that turn a into b.
func editDistance(a, b string) int {
	before, last, row := make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range last {
		last[j] = j
	}
	for i := range len(a) {
		row[0] = i + 1
		for j := range len(b) {
			if row[j+1] = min(last[j], last[j+1], row[j]) + 1; a[i] == b[j] {
				row[j+1] = last[j]
			} else if i > 0 && j > 0 && a[i] == b[j-1] && a[i-1] == b[j] {
				row[j+1] = min(row[j+1], before[j-1]+1)
			}
		}
		before, last, row = last, row, before
	}
	return last[len(b)]
}

// connectionFlag is the value of --server. It leads from a command to its connection.
type connectionFlag struct {
	pflag.Value
	conn *Connection
}

// attachTo lets the report of a command's error ask the same cluster as the same caller.
func (c *Connection) attachTo(cmd *cobra.Command) {
	f := cmd.Flags().Lookup("server")
	f.Value = connectionFlag{f.Value, c}
}

// clientOf returns a new client for a command's connection, or nil.
func clientOf(cmd *cobra.Command) *client.Client {
	if f := cmd.Flag("server"); f != nil {
		if attached, ok := f.Value.(connectionFlag); ok {
			cl, _ := attached.conn.Client() // the command has reported a wrong flag
			return cl
		}
	}
	return nil
}
