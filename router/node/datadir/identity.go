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

	"lockstep/txlog"
	"lockstep/txlog/peer"
)

// Identity is who a data folder belongs to. It is written before anything else
// is, and each field is set once.
type Identity struct {
	Format  int    `json:"format"`
	Node    string `json:"node"`    // permanent id: 16 hexadecimal digits
	Name    string `json:"name"`    // as in the configuration
	Member  bool   `json:"member"`  // the cluster has this node in its catalog
	First   bool   `json:"first"`   // this node began the cluster
	Cluster string `json:"cluster"` // cluster id: 32 hexadecimal digits; empty before it is known
	System  uint64 `json:"replica"` // this node's replica of the system group; 0 before it is known
	Opened  bool   `json:"opened"`  // the logs have been opened: from then on they must be there
	// Catalog counts how often the catalog was begun anew, as this node follows it, Shard is
	// the system group's since then; 0: the first. Renewal is set while this node does that.
	Catalog uint64   `json:"catalog,omitempty"`
	Shard   uint64   `json:"catalog_shard,omitempty"`
	Renewal *Renewal `json:"catalog_renewal,omitempty"`
}

const (
	identityFormat = 1
	identityFile   = "node.json"
	LockFile       = "lock"
)

// ErrInUse says that another process has the data folder open.
var ErrInUse = errors.New("the data folder is in use")

// ErrUnusable says that the node can't run with this data folder.
var ErrUnusable = errors.New("the data folder can't be used")

// Dir is an open data folder.
type Dir struct {
	Path     string
	lock     *os.File
	Identity Identity
}

// Open locks the folder and reads whose it is, or makes it name's.
func Open(dir, name string) (*Dir, error) {
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return nil, fmt.Errorf("make the data folder: %w", err)
	}
	lock, err := lockFolder(dir)
	if err != nil {
		return nil, err
	}
	f := &Dir{Path: dir, lock: lock}
	if err := f.load(name); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

func lockFolder(dir string) (*os.File, error) {
	lock, err := os.OpenFile(filepath.Join(dir, LockFile), os.O_CREATE|os.O_RDWR, 0o640)
	if err != nil {
		return nil, fmt.Errorf("open the data folder's lock: %w", err)
	}
	if err := lockNow(lock); err != nil {
		_ = lock.Close()
		return nil, fmt.Errorf("%w: another process runs a node in %s; stop it, or give this node a folder of its own", ErrInUse, dir)
	}
	return lock, nil
}

func (f *Dir) load(name string) error {
	err := f.read(name)
	if errors.Is(err, os.ErrNotExist) {
		return f.create(name)
	}
	return err
}

// read finds out whose the folder is; os.ErrNotExist: nobody's yet.
func (f *Dir) read(name string) error {
	path := filepath.Join(f.Path, identityFile)
	raw, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("read who the data folder belongs to: %w", err)
	}
	if err := json.Unmarshal(raw, &f.Identity); err != nil {
		return fmt.Errorf("%w: %s is damaged (%w); give the node an empty folder", ErrUnusable, path, err)
	}
	if f.Identity.Format != identityFormat {
		return fmt.Errorf("%w: %s has format %d and this program knows %d; use a program of the version that wrote it", ErrUnusable, path, f.Identity.Format, identityFormat)
	}
	if f.Identity.Name != name {
		return fmt.Errorf("%w: %s belongs to node %s, not %s; give node %s a folder of its own", ErrUnusable, f.Path, f.Identity.Name, name, name)
	}
	if _, err := txlog.ParseNodeID(f.Identity.Node); err != nil {
		return fmt.Errorf("%w: %s is damaged: %w", ErrUnusable, path, err)
	}
	return nil
}

// unclaimed refuses a folder that has no identity and yet something of ours.
func (f *Dir) unclaimed() error {
	entries, err := os.ReadDir(f.Path)
	if err != nil {
		return fmt.Errorf("look into the data folder: %w", err)
	}
	for _, e := range entries {
		if e.Name() == RaftDir || e.Name() == GroupsDir {
			return fmt.Errorf("%w: %s has a %s but no %s: it is not whole, and using it could lose data; give the node an empty folder", ErrUnusable, f.Path, e.Name(), identityFile)
		}
	}
	return nil
}

// create makes a new identity in a folder that holds nothing of ours.
func (f *Dir) create(name string) error {
	if err := f.unclaimed(); err != nil {
		return err
	}
	var raw [8]byte
	for binary.BigEndian.Uint64(raw[:]) == 0 {
		_, _ = rand.Read(raw[:]) // never fails: crypto/rand ends the process instead
	}
	f.Identity = Identity{Format: identityFormat, Node: hex.EncodeToString(raw[:]), Name: name}
	return f.Save()
}

// ErrLost says that a part of the folder is gone. A node that forgot its votes
// or entries must not go on under the same name: a majority could be made of
// copies that never had what was acknowledged (traps.md, 12).
var ErrLost = errors.New("a part of the data folder is gone")

// CheckLogs refuses a folder that had logs and has none. Logs that were never opened, for
// the machine lost its power while they were made, may be such that nobody can open them:
// they hold nothing yet, and are made anew.
func (f *Dir) CheckLogs() error {
	if begun, err := os.ReadDir(filepath.Join(f.Path, GroupsDir)); !f.Identity.Opened && len(begun) == 0 && (err == nil || errors.Is(err, os.ErrNotExist)) {
		if err := os.RemoveAll(filepath.Join(f.Path, RaftDir)); err != nil {
			return fmt.Errorf("make logs anew that were never opened: %w", err)
		}
		return nil
	}
	return f.lostLogs()
}

// lostLogs tells that the folder had logs and has none.
func (f *Dir) lostLogs() error {
	if _, err := os.Stat(filepath.Join(f.Path, RaftDir)); f.Identity.Opened && errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("%w: %s has no %s, which held what this node promised to others; put it back from where it went, or start a new node under another name with an empty folder", ErrLost, f.Path, RaftDir)
	}
	return nil
}

// MarkLogsOpened remembers that there are logs now.
func (f *Dir) MarkLogsOpened() error {
	if f.Identity.Opened {
		return nil
	}
	f.Identity.Opened = true
	return f.Save()
}

// Save replaces the identity's file whole, and waits for the disk.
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
		err = os.Rename(path+".new", path)
	}
	if err == nil {
		err = SyncDir(f.Path)
	}
	if err != nil {
		return fmt.Errorf("write the node's identity: %w", err)
	}
	return nil
}

func SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

func (f *Dir) Close() error { return f.lock.Close() }

func (f *Dir) NodeID() txlog.NodeID {
	id, _ := txlog.ParseNodeID(f.Identity.Node) // checked when it was read
	return id
}

func (f *Dir) Cluster() (c peer.ClusterID) {
	_, _ = hex.Decode(c[:], []byte(f.Identity.Cluster)) // zero where it is not known yet
	return c
}

func (f *Dir) SetCluster(c peer.ClusterID) { f.Identity.Cluster = c.String() }

// Inspect checks that a node of this name could use a folder. It takes no lock and changes
// nothing. isNew reports that the folder belongs to no node yet.
func Inspect(dir, name string) (isNew bool, err error) {
	f := Dir{Path: dir}
	switch err := f.read(name); {
	case err == nil:
		return false, f.lostLogs()
	case !errors.Is(err, os.ErrNotExist):
		return false, err
	}
	if err := f.unclaimed(); !errors.Is(err, os.ErrNotExist) {
		return true, err
	}
	return true, nil
}

// Renewal is an order to begin the catalog anew from this node's copy of it, kept in the
// folder's identity until that is done, so that a crash in the middle leads on.
type Renewal struct {
	Catalog uint64          `json:"catalog"` // the incarnation that begins
	Shard   uint64          `json:"shard"`   // the system group's from then on
	Replica uint64          `json:"replica"` // this node's, before and after
	Token   string          `json:"token"`
	By      string          `json:"by"`
	Time    time.Time       `json:"time"`
	Plan    json.RawMessage `json:"plan"`
}

// Names within a data folder.
const (
	RaftDir   = "raft"
	GroupsDir = "groups"
)
