package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"lockstep/router/client"
)

// lost is a table, a column or a topic that a schema drops with its data.
type lost struct {
	Place string `json:"place"`
	Rows  uint64 `json:"rows"`
	All   bool   `json:"all"`
}

func (l *lost) isTopic() bool { return strings.HasPrefix(l.Place, "topics.") }

// extent formats the number of affected rows or messages.
func (l *lost) extent() string {
	if l.isTopic() {
		return counted(l.Rows, "message") + " and all consumers"
	}
	rows := counted(l.Rows, "row")
	if !l.All {
		rows = "more than " + rows
	}
	if strings.Contains(l.Place, ".columns.") {
		return "in " + rows
	}
	return rows
}

// dropsRefused is the server's refusal to drop data.
type dropsRefused struct {
	Plan struct {
		Adds []string `json:"adds"`
		Lost []lost   `json:"lost"`
	} `json:"plan"`
	Dropping struct {
		Schema       uint64 `json:"schema"`
		Revision     uint64 `json:"revision"`
		LogFromStart bool   `json:"log_from_start"`
		Kept         bool   `json:"kept"`
	} `json:"dropping"`
}

// putWithDrops replaces a schema after confirming the drops. The change is conditional on the
// schema version that was checked, so only the confirmed data is dropped. If that version has
// changed, it starts over.
func (a *app) putWithDrops(ctx context.Context, cl *client.Client, group string, o client.SchemaOptions, put func(client.SchemaOptions) (json.RawMessage, error)) (json.RawMessage, error) {
	for {
		careful := o
		careful.RefuseDrops = true
		answer, err := put(careful)
		var p *client.Problem
		if !errors.As(err, &p) || p.Code != "drops_data" {
			return answer, err
		}
		var r dropsRefused
		if err := decodeAnswer(p.Raw, &r); err != nil {
			return nil, err
		}
		d := &destruction{does: "drops data of " + group, name: group, back: restoreHint(ctx, cl, group, &r)}
		renamable := false
		for _, l := range r.Plan.Lost {
			renamable = renamable || !l.isTopic()
			d.parts = append(d.parts, l.Place+", "+l.extent())
		}
		if renamable && len(r.Plan.Adds) > 0 {
			d.back += "\nTo rename instead, add renamed_from: OLD_NAME under the new name."
		}
		if err := a.confirm(d); err != nil {
			return nil, err
		}
		agreed := o
		agreed.IfMatch = strconv.Quote(strconv.FormatUint(r.Dropping.Schema, 10))
		if answer, err = put(agreed); err == nil {
			a.noteLastRevision(&r, answer)
		}
		if o.IfMatch != "" || !client.HasCode(err, "changed") {
			return answer, err
		}
	}
}

// noteLastRevision prints the last revision with the dropped data, if the group advanced during the
// confirmation.
func (a *app) noteLastRevision(r *dropsRefused, answer json.RawMessage) {
	var done struct{ Version uint64 }
	if json.Unmarshal(answer, &done) == nil && !r.Dropping.Kept && r.Dropping.LogFromStart && done.Version > r.Dropping.Revision+1 {
		fmt.Fprintf(a.err, "The last revision with this data is now %d.\n", done.Version-1)
	}
}

// restoreHint explains how to get dropped data back.
func restoreHint(ctx context.Context, cl *client.Client, group string, r *dropsRefused) string {
	if r.Dropping.Kept {
		name := "TABLE[.COLUMN]"
		if len(r.Plan.Lost) == 1 {
			name = strings.Replace(strings.TrimPrefix(r.Plan.Lost[0].Place, "tables."), ".columns.", ".", 1)
		}
		return fmt.Sprintf("To get it back within a day: lockstep schema restore %s %s", group, name)
	}
	if r.Dropping.LogFromStart {
		return fmt.Sprintf("To get it back, as long as the log reaches back to the group's beginning: lockstep group fork %s@%d %s-before", group, r.Dropping.Revision, group)
	}
	const compacted = "The log no longer reaches back to the group's beginning"
	ctx, cancel := context.WithTimeout(ctx, listBackupsTimeout)
	defer cancel()
	doc, err := cl.Backups(ctx, group)
	var list struct {
		Backups []struct {
			Name, Place, Node string
			Time              time.Time
			Log               bool
		}
		Places []struct {
			Place    string
			Encrypts bool
		}
	}
	if err == nil {
		err = json.Unmarshal(doc, &list)
	}
	if err != nil {
		return compacted + ", and its backups could not be listed: " + err.Error()
	}
	for _, b := range list.Backups { // the newest first
		if b.Log {
			continue
		}
		at, key := ", on node "+b.Node, ""
		if strings.HasPrefix(b.Place, "s3://") {
			at = ""
		}
		for _, p := range list.Places {
			if p.Place == b.Place && p.Encrypts {
				key = " --identity KEY"
			}
		}
		return fmt.Sprintf("%s. To restore it from the last backup, at %s%s: lockstep restore '%s/%s' --group %s-before%s", compacted, b.Time.Format(time.RFC3339), at, b.Place, b.Name, group, key)
	}
	return fmt.Sprintf("%s, and there is no backup: the data can't be restored. To keep a copy, do this first: lockstep group fork %s %s-before", compacted, group, group)
}

const listBackupsTimeout = 10 * time.Second
