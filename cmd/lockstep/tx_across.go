package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"lockstep/router/client"
)

// acrossDocument reads the file of --across and adds --hold. It also returns the first part's group.
func acrossDocument(a *app, f *txFlags) (doc []byte, first string, err error) {
	if doc, err = txDocument(a, "", f.across); err != nil {
		return nil, "", err
	}
	name := f.across
	if name == "-" {
		name = "standard input"
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(doc, &fields); err != nil {
		var syntax *json.SyntaxError
		if errors.As(err, &syntax) {
			line := 1 + bytes.Count(doc[:max(syntax.Offset-1, 0)], []byte("\n"))
			return nil, "", usagef("%s is not JSON: line %d: %v", name, line, err)
		}
		return nil, "", usagef(`%s is not a JSON object: write {"parts": […]}`, name)
	}
	var parts []struct{ Group string }
	if json.Unmarshal(fields["parts"], &parts) != nil || len(parts) == 0 || parts[0].Group == "" {
		return nil, "", usagef(`%s needs a list of parts, each with its group: {"parts": [{"group": "eu", "procedure": …}, …]}`, name)
	}
	if f.id != "" && fields["id"] != nil {
		var own string
		if json.Unmarshal(fields["id"], &own) != nil || own != f.id {
			return nil, "", usagef("%s has another id: leave out --id", name)
		}
	}
	if f.hold != "" {
		if fields["hold"] != nil {
			return nil, "", usagef("%s already has a hold: leave out --hold", name)
		}
		fields["hold"], _ = json.Marshal(f.hold) // text can always be encoded
		doc, err = json.Marshal(fields)
	}
	return doc, parts[0].Group, err
}

// writeParts prints the parts of a transaction across groups.
func writeParts(w io.Writer, o *client.Outcome) error {
	if len(o.Parts) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	t := newTable(w, "PART", "GROUP", "AS", "REVISION", "RESULT")
	for i, p := range o.Parts {
		revision, result := "", ""
		if p.Revision > 0 {
			revision = fmt.Sprint(p.Revision)
		}
		if len(p.Result) > 0 {
			result = cell(p.Result)
		}
		t.add(i, p.Group, p.As, revision, result)
	}
	return t.write(w)
}

// writeInDoubt prints the transactions across groups that are not applied yet.
func writeInDoubt(w io.Writer, s *client.Status) error {
	if len(s.InDoubt) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	t := newTable(w, "IN DOUBT", "OWNER", "COORDINATOR", "GROUP", "STATUS", "SINCE", "EXPIRES", "HOLDS")
	for _, d := range s.InDoubt {
		expires, holds := "", d.Rows
		if !d.Expires.IsZero() {
			expires = d.Expires.Format(time.RFC3339)
		}
		if len(holds) == 0 {
			holds = d.Tables
		}
		t.add(d.ID, cmp.Or(d.Owner, "-"), d.Coordinator, d.Group, d.Status, d.Since.Format(time.RFC3339), expires, strings.Join(holds, ", "))
	}
	return t.write(w)
}
