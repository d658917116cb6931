package cluster

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"lockstep/bench/check"
	"lockstep/router/api"
)

const (
	// ErasureFormat is the first format that has erasures.
	ErasureFormat = 9
	// ShortestRetention is the least key_retention.
	ShortestRetention = time.Minute
	// fastTicksVariable is read by cmd/lockstep/settings. Releases only log that they don't know it.
	fastTicksVariable = "LOCKSTEP_UNSAFE_TEST_FAST_TICKS"
)

// FastTicks lets the feed and the ids of one group end sooner, so that an erasure doesn't take hours.
type FastTicks struct {
	Group string // empty: none
	Speed int
}

func (f FastTicks) variables() []string {
	if f.Group == "" {
		return nil
	}
	return []string{fmt.Sprintf("%s=%s:%d", fastTicksVariable, f.Group, f.Speed)}
}

// KeepIDs sets a group's key_retention.
func (c *Cluster) KeepIDs(ctx context.Context, group string, retention time.Duration) error {
	if _, err := c.client.PutGroupSettings(ctx, group, fmt.Appendf(nil, `{"key_retention": %q}`, retention)); err != nil {
		return fmt.Errorf("setting the key_retention of %s: %w", group, err)
	}
	return nil
}

// ForgetIDs lets a group opt out of used ids.
func (c *Cluster) ForgetIDs(ctx context.Context, group string) error {
	if _, err := c.client.PutGroupSettings(ctx, group, []byte(`{"used_ids": "forget"}`)); err != nil {
		return fmt.Errorf("setting used_ids of %s: %w", group, err)
	}
	return nil
}

// AsErasure decodes the answer of Client.Erase or Client.Erasure.
func AsErasure(doc json.RawMessage, err error) (api.Erasure, error) {
	var e api.Erasure
	if err == nil {
		err = json.Unmarshal(doc, &e)
	}
	return e, err
}

// NewSecret returns a value that is too random for the store's compression, so that its files have nearly all of it as it is.
func NewSecret() string { return rand.Text() }

// CheckErased checks that no node has a secret after an erasure, unless its status names set-aside data there.
// kept is a secret that still exists. The search must find that, or it proves nothing.
func (c *Cluster) CheckErased(status api.Erasure, erased []string, kept string) (check.Result, error) {
	var f check.Finding
	keepers, excused := 0, 0
	for _, n := range c.Nodes() {
		found, err := c.search(n, append([]string{kept}, erased...))
		if err != nil {
			return check.Result{}, fmt.Errorf("searching the folder of %s: %w", n.Name, err)
		}
		if len(found[kept]) > 0 {
			keepers++
		}
		setsAside := func(r api.Remainder) bool { return r.Kind == api.RemainsSetAside && r.Node == n.Name }
		if slices.ContainsFunc(status.Remains, setsAside) {
			excused++
			continue
		}
		for _, secret := range erased {
			if files := found[secret]; len(files) > 0 {
				f.Add("%s still has the deleted value %s in %v", n.Name, secret, files)
			}
		}
	}
	if keepers == 0 {
		f.Add("the search doesn't find the value %s, which was not deleted", kept)
	}
	const detail = "%d deleted values are on none of %d nodes, and %d have one that exists"
	return f.Result("erased_values_gone", detail, len(erased), len(c.Nodes())-excused, keepers), nil
}

// HasPartialState reports whether a node has the first part of a copy's transfer. An erasure waits for that.
func (c *Cluster) HasPartialState() (has bool, err error) {
	err = c.launcher.Do(func() error { // only its thread sees a small disk
		for _, n := range c.Nodes() {
			folders, err := fs.Glob(os.DirFS(n.dir), "raft/*/*/snapshot-part-*/snapshot-*/*.receiving")
			if err != nil {
				return err
			}
			has = has || len(folders) > 0
		}
		return nil
	})
	return has, err
}

// search returns the files of a node that have each value. It decodes nothing.
func (c *Cluster) search(n *Node, values []string) (map[string][]string, error) {
	found := map[string][]string{}
	visit := func(path string, entry fs.DirEntry, err error) error {
		var content []byte
		if err == nil && entry.Type().IsRegular() {
			content, err = os.ReadFile(path)
		}
		if errors.Is(err, fs.ErrNotExist) { // the node runs
			return nil
		}
		for _, value := range values {
			if hasSecret(content, value) {
				found[value] = append(found[value], path)
			}
		}
		return err
	}
	return found, c.launcher.Do(func() error { return filepath.WalkDir(n.dir, visit) }) // only its thread sees a small disk
}

// hasSecret looks for either end of a secret. A few of its letters may equal earlier bytes by chance,
// and compression then replaces those. A secret may also span two blocks.
func hasSecret(content []byte, secret string) bool {
	const endLetters = 10 // too many to occur by chance
	n := min(endLetters, len(secret))
	first, last := secret[:n], secret[len(secret)-n:]
	return bytes.Contains(content, []byte(first)) || bytes.Contains(content, []byte(last))
}
