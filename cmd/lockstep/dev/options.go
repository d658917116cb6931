package dev

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"lockstep/router/client"
	"lockstep/router/node/measure"
	"lockstep/txlog/system"
)

// Options describe the cluster. Zero fields take the value of the existing cluster in the data
// folder, or else the default.
type Options struct {
	Nodes  int    // processes
	Copies int    // replicas of the group, on the first nodes; default: one per node, at most 3
	Port   int    // the first node's HTTP port
	Data   string // folder; default: in the user's cache, named after the port
	Group  string
	Memory int64 // bytes for all nodes together; the cluster's record doesn't keep it
	// Sites names the active site, which gets the first half of the nodes, and its standby.
	Sites []string

	Schema     []byte // applied to a new group
	SchemaFile string // its name in messages; may be empty
	Restart    bool   // restart children that exit unexpectedly
	Executable string // the lockstep binary
	// AllowDeploy lets the nodes run deployed programs without authentication. The cluster's record
	// doesn't keep it, so each start must ask for it.
	AllowDeploy bool

	// Setup, if set, creates the groups of a new cluster, and Schema is not used. It gets the completed
	// options, and must create their Group with a schema. It is repeated if dev is interrupted.
	Setup func(ctx context.Context, cl *client.Client, o Options) error
	// FirstGroup takes the place of DefaultGroup.
	FirstGroup string

	// Notice receives one line per event, without a line break. It may be called concurrently.
	Notice func(line string)
}

const defaultCopies = 3

// OpenDeployFlag is the hidden flag of serve that stands for Options.AllowDeploy.
const OpenDeployFlag = "dev-allow-deploy"

// OptionError reports an invalid option. It is a usage error.
type OptionError struct{ text string }

func (e *OptionError) Error() string { return e.text }

func refusef(format string, args ...any) error { return &OptionError{fmt.Sprintf(format, args...)} }

// complete fills in missing options, from the cluster's record if there is one, and validates them.
func (o *Options) complete(r *record) error {
	if r != nil {
		if err := o.adopt(r); err != nil {
			return err
		}
	}
	sites := max(len(o.Sites), 1)
	o.Nodes = cmp.Or(o.Nodes, sites*DefaultNodes)
	o.Copies = cmp.Or(o.Copies, min(o.Nodes/sites, defaultCopies))
	o.Port = cmp.Or(o.Port, DefaultPort)
	o.Group = cmp.Or(o.Group, o.FirstGroup, DefaultGroup)
	o.Memory = cmp.Or(o.Memory, int64(o.Nodes)*measure.DefaultMemory(o.Nodes))
	switch {
	case o.Nodes < 1 || o.Nodes > maxNodes:
		return refusef("--nodes: %d: must be 1 to %d", o.Nodes, maxNodes)
	case o.Sites != nil && (len(o.Sites) != 2 || o.Sites[0] == o.Sites[1] || slices.Contains(o.Sites, "")):
		return refusef("--sites: name the active site and its standby, such as east,west")
	case o.Nodes%sites != 0:
		return refusef("--nodes: %d: must be even, because each site gets half of them", o.Nodes)
	case o.Sites != nil && o.Copies > o.Nodes/sites:
		return refusef("--copies: %d: must be at most %d, the number of nodes in a site", o.Copies, o.Nodes/sites)
	case o.Copies < 1 || o.Copies > o.Nodes:
		return refusef("--copies: %d: must be 1 to the number of nodes, %d", o.Copies, o.Nodes)
	case o.Memory/int64(o.Nodes) < measure.MinMemory:
		return refusef("--memory: the nodes divide it, and each needs %dMiB: give at least %dMiB", measure.MinMemory>>20, o.Nodes*(measure.MinMemory>>20))
	case o.Port < 1 || o.Port+raftOffset+o.Nodes+controlTries > 65535:
		return refusef("--port: %d: must be 1 to %d, because the ports above it are used too", o.Port, 65535-raftOffset-o.Nodes-controlTries)
	}
	return nil
}

// adopt takes the record's values and rejects options that contradict them.
func (o *Options) adopt(r *record) error {
	const remedy = "leave the flag out to start it again, or make a new cluster: delete that folder, or name another with --data"
	if o.Nodes != 0 && o.Nodes != r.Nodes {
		return refusef("--nodes: the cluster in %s has %d nodes: %s", o.Data, r.Nodes, remedy)
	}
	if o.Copies != 0 && o.Copies != r.Copies {
		return refusef("--copies: the group in %s was made with %d copies: %s", o.Data, r.Copies, remedy)
	}
	if o.Group != "" && o.Group != r.Group {
		return refusef("--group: the cluster in %s was made with the group %s: %s", o.Data, r.Group, remedy)
	}
	if o.Port != 0 && o.Port != r.Port {
		return refusef("--port: the cluster in %s was made on port %d, and its nodes know each other by their ports: %s", o.Data, r.Port, remedy)
	}
	if o.Sites != nil && !slices.Equal(o.Sites, r.Sites) {
		return refusef("--sites: the cluster in %s was made with %s: %s", o.Data, cmp.Or(strings.Join(r.Sites, ","), "no sites"), remedy)
	}
	o.Nodes, o.Copies, o.Group, o.Port, o.Sites = r.Nodes, r.Copies, r.Group, r.Port, r.Sites
	return nil
}

// DataFolder returns the default data folder of the cluster on a port.
func DataFolder(port int) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("no folder for the data: %w: name one with --data", err)
	}
	port = cmp.Or(port, DefaultPort)
	return filepath.Join(cache, "lockstep", "dev-"+strconv.Itoa(port)), nil
}

// checkPorts returns an error that names the first port in use.
func (o *Options) checkPorts() error {
	for i := range o.Nodes {
		for _, port := range []int{o.Port + i, o.Port + raftOffset + i} {
			l, err := system.Listen(address(port))
			if err != nil {
				return fmt.Errorf("port %d is in use, and node n%d needs it: stop the process that listens there, or choose other ports with --port: %w", port, i+1, err)
			}
			if err := l.Close(); err != nil {
				return fmt.Errorf("releasing port %d: %w", port, err)
			}
		}
	}
	return nil
}

func address(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

// lockFolder creates and locks the folder and reads its record, which is nil for a new folder.
func lockFolder(dir string) (*os.File, *record, error) {
	if err := system.MkdirAll(dir, 0o700); err != nil {
		return nil, nil, fmt.Errorf("creating the data folder: %w", err)
	}
	r, err := readRecord(dir)
	if errors.Is(err, os.ErrNotExist) {
		if err := onlyOurs(dir); err != nil {
			return nil, nil, err
		}
		r, err = nil, nil
	}
	if err != nil {
		return nil, nil, err
	}
	lock, err := system.Lock(filepath.Join(dir, "dev.lock"), 0o600)
	if err != nil {
		return nil, nil, fmt.Errorf("the data folder %s is in use by another lockstep dev%s: %w", dir, r.by(), err)
	}
	return lock, r, nil
}

// onlyOurs rejects a folder with unrelated files, so that the cluster's files don't mix with them.
func onlyOurs(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return fmt.Errorf("reading the data folder: %w", err)
	}
	for _, e := range entries {
		if e.Name() != "dev.lock" {
			return fmt.Errorf("the folder %s holds %s and no cluster of lockstep dev: name a new or empty folder with --data", dir, e.Name())
		}
	}
	return nil
}
