package cli

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockstep/engine/prose"
	"lockstep/router/client"
)

// maxComparedBytes is above the length of any name. Comparing takes the product of two lengths.
const maxComparedBytes = 256

var (
	word          = regexp.MustCompile(`[\w.-]+`)
	lastList      = regexp.MustCompile(`\w+(, \w+)+$`)
	kindInPointer = regexp.MustCompile(`/(table|procedure|topic|role)(s/\d+)?$`)
	kindInUsage   = regexp.MustCompile(`\b(TASK|MIRROR|POLICY|ROLE|NODE)`)
)

// Names lists what the caller may see for a placeholder such as TASK. group may be empty.
type Names func(ctx context.Context, cmd *cobra.Command, cl *client.Client, placeholder, group string) []string

// ClosestName returns the name that an error's unknown one may have meant, or "". It asks with the
// caller's own rights, so it finds no name that the caller may not see. Only a *client.Problem needs cl.
func (a *App) ClosestName(ctx context.Context, cl *client.Client, err error) string {
	p, ok := errors.AsType[*client.Problem](err)
	if !ok {
		if missing, ok := errors.AsType[*prose.NoTableError](err); ok {
			return Closest(missing.Name, missing.Tables)
		}
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	for _, s := range suspects(a.running, p) {
		var names []string
		complete := false
		// Only the refusal lists procedures for a caller that may not see the schema.
		if offer := prose.Received(p.Detail); s.kind == "procedure" && offer != nil && offer.Kind == prose.Procedures {
			names, complete = offer.List, offer.Complete()
		}
		if !complete && a.Names != nil {
			names = append(names, a.Names(ctx, a.running, cl, strings.ToUpper(s.kind), p.Group)...)
		}
		if name := Closest(s.name, names); name != "" {
			return name
		}
	}
	return ""
}

// suspect is a name that may be misspelt. Its kind is a placeholder such as TASK, in any case.
type suspect struct{ kind, name string }

// suspects returns the names that a problem may miss.
func suspects(cmd *cobra.Command, p *client.Problem) (list []suspect) {
	switch kind, unknown := strings.CutPrefix(p.Code, "unknown_"); {
	case p.Step != "": // an abort's message is the user's own
		return nil
	case p.Group != "" && (p.Code == "unknown_group" || p.Code == "forbidden" && strings.Contains(p.Detail, p.Group)): // strangers don't learn which groups exist
		return []suspect{{"group", p.Group}}
	case unknown: // the name may be anywhere in a statement or a file
		return []suspect{{kind, quotedName(p.Detail)}}
	case p.Code == "not_found":
		return slices.DeleteFunc(typedNames(cmd), func(s suspect) bool { return s.kind == "" || !strings.Contains(p.Detail, s.name) })
	}
	for _, e := range p.Errors {
		match, name := kindInPointer.FindStringSubmatch(e.Pointer), quotedName(e.Detail)
		// The name must have been typed, because a file may declare its own, as a schema does.
		if match != nil && slices.ContainsFunc(typedNames(cmd), func(s suspect) bool { return s.name == name }) {
			list = append(list, suspect{match[1], name})
		}
	}
	return list
}

// quotedName returns the first name that a text quotes, or "".
func quotedName(text string) string {
	_, rest, _ := strings.Cut(text, `"`)
	name, _, _ := strings.Cut(rest, `"`)
	return name
}

// typedNames returns the words in a command's arguments and flags, with the kinds that its usage gives them.
func typedNames(cmd *cobra.Command) (list []suspect) {
	add := func(usage, value string) {
		for _, name := range word.FindAllString(value, -1) {
			list = append(list, suspect{kindInUsage.FindString(usage), name})
		}
	}
	usage := strings.Fields(cmd.Use)
	for i, arg := range cmd.Flags().Args() {
		add(usage[min(i+1, len(usage)-1)], arg)
	}
	cmd.Flags().Visit(func(f *pflag.Flag) {
		placeholder, _ := pflag.UnquoteUsage(f)
		add(placeholder, f.Value.String())
	})
	return list
}

// orderLists gives the params or columns that a refusal lists the schema's order. The server sorts
// them by name, and programs may compare its text.
func orderLists(ctx context.Context, cl *client.Client, p *client.Problem, text string) string {
	params := sync.OnceValue(func() Order { return ParamOrder(ctx, cl, p.Group) })
	columns := sync.OnceValue(func() Order { return ColumnOrder(ctx, cl, p.Group, client.ReadOptions{}) })
	for _, e := range p.Errors {
		list, order := lastList.FindString(e.Detail), columns
		names := strings.Split(list, ", ")
		if list == "" || !slices.IsSorted(names) || strings.Contains(e.Pointer, "/scan/") { // an index has its own order
			continue
		}
		if strings.Contains(e.Pointer, "/params") {
			order = params
		}
		if ordered := order()[order().owner(names)]; len(ordered) == len(names) {
			text = strings.ReplaceAll(text, e.Detail, strings.TrimSuffix(e.Detail, list)+strings.Join(ordered, ", "))
		}
	}
	return text
}

// orderMissing reports the missing params of a procedure in the schema's order.
func orderMissing(ctx context.Context, cl *client.Client, p *client.Problem, procedure, text string) string {
	var names, swaps []string
	sentences := map[string]string{}
	for _, e := range p.Errors {
		if name := quotedName(e.Detail); e.Pointer == "/params" { // a param that was given has its own pointer
			names, sentences[name] = append(names, name), e.Detail
		}
	}
	if len(names) < 2 {
		return text
	}
	for i, name := range ParamOrder(ctx, cl, p.Group).Names(procedure, names) {
		swaps = append(swaps, sentences[names[i]], sentences[name])
	}
	return strings.NewReplacer(swaps...).Replace(text)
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
