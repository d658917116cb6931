package datadir

import (
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
	"unicode/utf8"

	"lockstep/txlog"
	"lockstep/txlog/peer"
	"lockstep/txlog/system"
)

const (
	identityFormat = 1
	identityFile   = "node.json"
	LockFile       = "lock"
)

// Identity names the owner of a data folder. It is written before anything else.
type Identity struct {
	Format  int    `json:"format"`
	Node    string `json:"node"`    // permanent id: 16 hexadecimal digits
	Name    string `json:"name"`    // as in the configuration
	Member  bool   `json:"member"`  // the cluster has this node in its catalog
	First   bool   `json:"first"`   // this node created the cluster
	Cluster string `json:"cluster"` // cluster id: 32 hexadecimal digits; empty before it is known
	System  uint64 `json:"replica"` // this node's replica id in the system group; 0 before it is known
	Opened  bool   `json:"opened"`  // the logs were opened once, so they must exist
	// Catalog is the incarnation of the catalog that this node follows, and Shard is its shard. Both
	// are 0 until the catalog is first recovered. Renewal is set while this node recovers it.
	Catalog uint64   `json:"catalog,omitempty"`
	Shard   uint64   `json:"catalog_shard,omitempty"`
	Renewal *Renewal `json:"catalog_renewal,omitempty"`
	// Former is the replica of the catalog that this node left in a failover.
	Former *FormerCatalog `json:"former_catalog,omitempty"`
}

// FormerCatalog has earlier values of an identity's Catalog, Shard and System.
type FormerCatalog struct {
	Catalog uint64 `json:"catalog"`
	Shard   uint64 `json:"shard"`
	Replica uint64 `json:"replica"`
}

// Renewal is an order to rebuild the catalog from this node's replica. It stays in the identity
// until it is done, so that the node resumes after a crash.
type Renewal struct {
	Catalog uint64          `json:"catalog"` // the new incarnation
	Shard   uint64          `json:"shard"`   // the system group's new shard
	Replica uint64          `json:"replica"` // this node's replica id, which stays the same
	Token   string          `json:"token"`
	By      string          `json:"by"`
	Time    time.Time       `json:"time"`
	Plan    json.RawMessage `json:"plan"`
	// Era is set if the catalog is rebuilt in a failover. Failover is then package site's part of the order.
	Era      uint64          `json:"era,omitempty"`
	Failover json.RawMessage `json:"failover,omitempty"`
}

// Failover identifies an operator's order that a site takes over. Nodes store and report the latest.
type Failover struct {
	Era  uint64 `json:"era"`
	Site string `json:"site"`
	// Catalog is the catalog's next incarnation, and Shard is its shard.
	Catalog uint64 `json:"catalog"`
	Shard   uint64 `json:"catalog_shard"`
	Token   string `json:"token"`
	// Nodes answered when it was planned, and must all store it.
	Nodes []txlog.NodeID `json:"nodes"`
}

// NodeID returns the node's permanent id.
func (f *Dir) NodeID() txlog.NodeID {
	id, _ := txlog.ParseNodeID(f.Identity.Node) // checked when it was read
	return id
}

// Cluster returns the cluster's id, or zero before it is known.
func (f *Dir) Cluster() (c peer.ClusterID) {
	_, _ = hex.Decode(c[:], []byte(f.Identity.Cluster)) // zero if it is not known yet
	return c
}

// SetCluster sets the cluster's id. Call Save afterwards.
func (f *Dir) SetCluster(c peer.ClusterID) { f.Identity.Cluster = c.String() }

// Save replaces the identity file atomically and syncs it.
func (f *Dir) Save() error {
	raw, err := json.MarshalIndent(&f.Identity, "", "  ")
	if err != nil {
		return fmt.Errorf("encode the node's identity: %w", err)
	}
	path := filepath.Join(f.Path, identityFile)
	tmp, err := os.OpenFile(path+".new", os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o640)
	if err != nil {
		return fmt.Errorf("write the node's identity: %w", err)
	}
	_, err = tmp.Write(append(raw, '\n'))
	err = errors.Join(err, tmp.Sync(), tmp.Close())
	if err == nil {
		err = system.Rename(path+".new", path)
	}
	if err == nil {
		err = system.SyncDir(f.Path)
	}
	if err != nil {
		return fmt.Errorf("write the node's identity: %w", err)
	}
	return nil
}

func (f *Dir) load(name string) error {
	err := f.read(name)
	if errors.Is(err, os.ErrNotExist) {
		return f.create(name)
	}
	return err
}

// read loads and checks the identity. It returns os.ErrNotExist if there is none yet.
func (f *Dir) read(name string) error {
	path := filepath.Join(f.Path, identityFile)
	raw, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("read the identity of the data folder: %w", err)
	}
	if err := json.Unmarshal(raw, &f.Identity); err != nil {
		return fmt.Errorf("%w: %s: %w", ErrDamaged, path, err)
	}
	// This file has no checksum, and package json skips a field whose name is damaged.
	if id := &f.Identity; !utf8.Valid(raw) || id.Format == 0 || id.Format == identityFormat && id.Name == name && id.Member && (id.System == 0 || f.Cluster().IsZero()) {
		return fmt.Errorf("%w: %s lacks a field", ErrDamaged, path)
	}
	if f.Identity.Format != identityFormat {
		return fmt.Errorf("%w: %s has format %d and this program knows %d; use a program of the version that wrote it", ErrUnusable, path, f.Identity.Format, identityFormat)
	}
	if f.Identity.Name != name {
		return fmt.Errorf("%w: %s belongs to node %s, not %s; give node %s a folder of its own", ErrUnusable, f.Path, f.Identity.Name, name, name)
	}
	if _, err := txlog.ParseNodeID(f.Identity.Node); err != nil {
		return fmt.Errorf("%w: %s: %w", ErrDamaged, path, err)
	}
	return nil
}

// checkUnclaimed rejects a folder that has logs or state but no identity.
func (f *Dir) checkUnclaimed() error {
	entries, err := os.ReadDir(f.Path)
	if err != nil {
		return fmt.Errorf("list the data folder: %w", err)
	}
	for _, e := range entries {
		if e.Name() == RaftDir || e.Name() == GroupsDir {
			return fmt.Errorf("%w or missing: %s has a %s but no %s", ErrDamaged, f.Path, e.Name(), identityFile)
		}
	}
	return nil
}

// create writes a new identity to an unclaimed folder.
func (f *Dir) create(name string) error {
	if err := f.checkUnclaimed(); err != nil {
		return err
	}
	var raw [8]byte
	for binary.BigEndian.Uint64(raw[:]) == 0 {
		_, _ = rand.Read(raw[:]) // never fails: crypto/rand ends the process instead
	}
	f.Identity = Identity{Format: identityFormat, Node: hex.EncodeToString(raw[:]), Name: name}
	return f.Save()
}
