package cli

import (
	"context"
	"errors"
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
	missingName = regexp.MustCompile(`\bno (table|procedure|topic|consumer|schedule|task|policy|role|node) (?:"([^"]+)"|([\w.-]+))`)
	word        = regexp.MustCompile(`[\w.-]+`)
	// listedNames matches the names with which the server ends a refusal.
	listedNames = regexp.MustCompile(`; (procedures|params|columns) are (\w+(?:, \w+)*)`)
	// missingHere matches the errors of commands that look for a table themselves.
	missingHere  = regexp.MustCompile(`has no table "([^"]+)"; it has (.+)`)
	missingParam = regexp.MustCompile(`the param "(\w+)" \(.*?\) is missing`)
)

// Names lists what the caller may see for a placeholder such as TASK. group may be empty.
type Names func(ctx context.Context, cmd *cobra.Command, cl *client.Client, placeholder, group string) []string

// ClosestName returns the name that an error's unknown one may have meant, or "". It asks with the
// caller's own rights, so it finds no name that the caller may not see. Only a *client.Problem needs cl.
func (a *App) ClosestName(ctx context.Context, cl *client.Client, err error) string {
	p, ok := errors.AsType[*client.Problem](err)
	if !ok {
		if here := missingHere.FindStringSubmatch(err.Error()); here != nil {
			return Closest(here[1], strings.Split(here[2], ", "))
		}
		return ""
	}
	kind, name := unknownName(a.running, p)
	var names []string
	complete := false
	if listed := listedNames.FindStringSubmatch(p.Error()); kind == "procedure" && listed != nil { // this needs no right to the schema
		names, complete = strings.Split(listed[2], ", "), !strings.Contains(p.Error(), listed[0]+" and others")
	}
	if kind != "" && !complete && a.Names != nil {
		ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
		defer cancel()
		names = append(names, a.Names(ctx, a.running, cl, strings.ToUpper(kind), p.Group)...)
	}
	return Closest(name, names)
}

// unknownName returns the name that a problem misses, and its kind, such as "task". Both may be empty.
func unknownName(cmd *cobra.Command, p *client.Problem) (kind, name string) {
	switch {
	case p.Step != "": // an abort's message is the user's own
		return "", ""
	case p.Group != "" && (p.Code == "unknown_group" || p.Code == "forbidden" && strings.Contains(p.Detail, p.Group)): // strangers don't learn which groups exist
		return "group", p.Group
	}
	match := missingName.FindStringSubmatch(p.Error())
	// With another code, it may be about a file that declares its own names, as a schema does.
	if match == nil || !strings.HasPrefix(p.Code, "unknown_") && !wasTyped(cmd, match[2]+match[3]) {
		return "", ""
	}
	return match[1], match[2] + match[3]
}

// wasTyped reports whether a name is a word in a command's arguments or flags.
func wasTyped(cmd *cobra.Command, name string) bool {
	line := strings.Join(cmd.Flags().Args(), " ")
	cmd.Flags().Visit(func(f *pflag.Flag) { line += " " + f.Value.String() })
	return slices.Contains(word.FindAllString(line, -1), name)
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
// if two are equally close, as n1 and n2 are to n3, or if the name is right.
func Closest(misspelt string, names []string) (best string) {
	if len(misspelt) > maxComparedBytes || slices.Contains(names, misspelt) {
		return ""
	}
	misspelt = strings.ToLower(misspelt)
	least, tied := max(1, (len(misspelt)+1)/3)+1, false
	for _, name := range names {
		if d := editDistance(misspelt, strings.ToLower(name)); d < least && d < len(misspelt) {
			best, least, tied = name, d, false
		} else if d == least && name != best {
			tied = true
		}
	}
	if tied {
		return ""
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
