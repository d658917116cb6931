package dev

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"lockstep/txlog/system"
)

// recordVersion is the format version of dev.json.
const recordVersion = 1

// record is dev.json: the cluster's options, and how to reach the dev that runs it.
type record struct {
	Version int      `json:"version"`
	Nodes   int      `json:"nodes"`
	Copies  int      `json:"copies"`
	Group   string   `json:"group"`
	Port    int      `json:"port"`
	Sites   []string `json:"sites,omitempty"`
	Made    bool     `json:"made"` // group and schema are in place

	// These fields are only set while dev runs.
	PID     int    `json:"pid,omitempty"`
	Control string `json:"control,omitempty"` // address of the control listener
	Token   string `json:"token,omitempty"`   // required by the control listener
}

func recordPath(dir string) string { return filepath.Join(dir, "dev.json") }

// readRecord reads a folder's record. If there is none, the error wraps os.ErrNotExist.
func readRecord(dir string) (*record, error) {
	text, err := os.ReadFile(recordPath(dir))
	if err != nil {
		return nil, fmt.Errorf("reading the cluster's record: %w", err)
	}
	r := &record{}
	if err := json.Unmarshal(text, r); err != nil {
		return nil, fmt.Errorf("reading %s: %w", recordPath(dir), err)
	}
	if r.Version != recordVersion {
		return nil, fmt.Errorf("%s has format %d, but this version supports %d: use the version that wrote it", recordPath(dir), r.Version, recordVersion)
	}
	return r, nil
}

// NodeNames returns the nodes of the cluster in a folder, or none if that can't be read.
func NodeNames(dir string) (names []string) {
	if r, err := readRecord(dir); err == nil {
		for i := range min(r.Nodes, maxNodes) {
			names = append(names, nodeName(i))
		}
	}
	return names
}

// write replaces the record atomically. Only its owner may read it, because it contains the token.
func (r *record) write(dir string) error {
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return fmt.Errorf("writing the cluster's record: %w", err)
	}
	next := recordPath(dir) + ".new"
	err = system.Remove(next)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("writing the cluster's record: %w", err)
	}
	if err := system.WriteFile(next, append(text, '\n'), 0o600); err != nil {
		return fmt.Errorf("writing the cluster's record: %w", err)
	}
	if err := system.Rename(next, recordPath(dir)); err != nil {
		return fmt.Errorf("writing the cluster's record: %w", err)
	}
	return nil
}

// by names the process that last ran the cluster, for messages.
func (r *record) by() string {
	if r == nil || r.PID == 0 {
		return ""
	}
	return fmt.Sprintf(" (process %d)", r.PID)
}
