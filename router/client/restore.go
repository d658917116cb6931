package client

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

const typeRecording = "application/vnd.lockstep.recording"

// RestoreOptions select the state and the place of a restored group.
type RestoreOptions struct {
	// At is the last revision to restore, or a time (RFC 3339); empty: everything.
	At string
	// Nodes get the copies, or Copies is their number. If neither is set, Lockstep chooses.
	Nodes  []string
	Copies int
	// From is the group to fork if no recording is sent.
	From string
	// By is the name of the person who requested it, for the audit log.
	By string
	// Wait is how long the server waits until the group accepts updates, after its state was
	// restored; 0: the client's timeout.
	Wait time.Duration
	// The new group gets the settings and labels of the recorded one. WithSettings refuses a recording that lacks them.
	WithSettings bool
	// DefaultSettings leaves those out.
	DefaultSettings bool
	// OfCluster makes it a part of the restore that ContinueRestore has begun.
	OfCluster bool
	// NoHistory leaves out the past: earlier revisions, the change feed, ids, messages, drops, failed
	// calls and removed files. A node of an earlier version refuses it.
	NoHistory bool
	// WithHistory keeps the past, so the new group's readers can see deleted rows. A fork needs this or NoHistory.
	// A recording keeps its past by default.
	WithHistory bool
	// KeepSequences keeps the sequences from jumping by a million, so they may issue a number twice.
	KeepSequences bool
	// OverrulePolicy admits nodes that the policy for copy excludes, and a group that its original's policy wouldn't bind.
	// The audit log records it.
	OverrulePolicy bool
}

// Restore creates a new group from a recording, or from another group's history if body is nil. It
// returns the server's document. It tries the next server only if one can't be reached. If a
// restore fails after it began, nothing is left of it. The context limits the whole restore and
// needs no deadline. If a proxy refuses the recording's size, it is sent in parts. For that, its
// first 128 MiB stay in memory.
func (c *Client) Restore(ctx context.Context, group string, o RestoreOptions, body io.Reader) (json.RawMessage, error) {
	ctx = c.KeepCaller(ctx)
	o.Wait = cmp.Or(o.Wait, c.cfg.Timeout)
	query := url.Values{"timeout": {strconv.FormatFloat(o.Wait.Seconds(), 'f', -1, 64)}}
	setText(query, "at", o.At)
	setText(query, "from", o.From)
	setText(query, "by", o.By)
	setText(query, "nodes", strings.Join(o.Nodes, ","))
	if o.Copies > 0 {
		query.Set("copies", strconv.Itoa(o.Copies))
	}
	if o.WithSettings {
		query.Set("settings", "true")
	} else if o.DefaultSettings {
		query.Set("settings", "false")
	}
	setFlag(query, "history", o.WithHistory && o.From != "" && !o.NoHistory)
	setFlag(query, "keep_sequences", o.KeepSequences)
	setFlag(query, "overrule_policy", o.OverrulePolicy)
	if o.OfCluster {
		query.Set("cluster", "true")
	}
	r := &call{method: http.MethodPost, path: groupPath(group, "restore"), query: query, write: true}
	if o.NoHistory {
		r.path = groupPath(group, "restore", "no-history")
	}
	var t tries
	first := int(c.current.Load())
	for t.attempts < len(c.servers) {
		server := c.servers[(first+t.attempts)%len(c.servers)]
		t.attempts++
		doc, err := c.sendRecording(ctx, server, r, body)
		if query.Has("history") && HasCode(err, "malformed") {
			doc, err = c.forkAtOlderNode(ctx, server, *r)
		}
		if err == nil {
			return doc, nil
		}
		if o.NoHistory && HasCode(err, "not_found") {
			return nil, fmt.Errorf("%s runs a version that can't leave out the history, so nothing was made; ask an upgraded node: %w", server, err)
		}
		if again := t.note(r, err); !again || !neverSent(err) {
			return nil, t.settle(r, err)
		}
	}
	return nil, t.failure(c, r)
}

// forkAtOlderNode repeats a fork without the parameter history. A node that is not upgraded yet refuses that
// parameter, and keeps the history anyway. A newer one repeats its refusal.
func (c *Client) forkAtOlderNode(ctx context.Context, server string, r call) (json.RawMessage, error) {
	r.query = maps.Clone(r.query)
	r.query.Del("history")
	return c.sendRecording(ctx, server, &r, nil)
}

// Past returns the server's document on how much of the past a group has, and so its forks and backups.
func (c *Client) Past(ctx context.Context, group string) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodGet, groupPath(group, "past"), nil, nil)
}

// upload sends a body of any size once.
func (c *Client) upload(ctx context.Context, server string, r *call, body io.Reader) (json.RawMessage, error) {
	req, err := c.request(ctx, server, r)
	if err != nil {
		return nil, err
	}
	if body != nil {
		req.Body = io.NopCloser(soundReader{body})
		req.ContentLength = -1
		req.Header.Set("Content-Type", typeRecording)
		req.Header.Set("Expect", "100-continue") // a refusal comes before all is sent
	}
	resp, err := c.send(req)
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", r.method, server+r.path, err)
	}
	defer resp.Body.Close()
	return c.readAnswer(server, req, resp)
}
