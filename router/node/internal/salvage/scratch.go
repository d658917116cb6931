package salvage

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"lockstep/engine"
	"lockstep/engine/lang"
	"lockstep/engine/partition"
	"lockstep/engine/store"
	"lockstep/router/node/datadir"
	"lockstep/txlog"
	"lockstep/txlog/peer"
	"lockstep/txlog/system"
)

// scratchDir lies within the data folder, because the large files can then be linked instead of copied.
const scratchDir = datadir.ScratchPrefix + "salvaging"

// scratch has duplicates of a data folder's logs and of one state, because a store that opens changes its files.
// Its owner holds the folder's lock.
type scratch struct {
	path  string
	peers *peer.Network // the logs demand one, but it has no sockets
	logs  *txlog.Host   // nil if nothing of them can be read; logFault is set then
	// logFault says why any log may lack its end. The states are read all the same.
	logFault error
}

func openScratch(dir *datadir.Dir) (*scratch, error) {
	s := &scratch{path: filepath.Join(dir.Path, scratchDir)}
	if err := system.RemoveAll(s.path); err != nil { // an interrupted command may have left it
		return nil, err
	}
	if err := os.Mkdir(s.path, 0o750); err != nil {
		return nil, err
	}
	var err error
	s.peers, err = peer.Open(peer.Config{
		Self: uint64(dir.NodeID()), Cluster: dir.Cluster(), Listen: nowhere.String(), Sockets: noSockets{},
	})
	if err != nil {
		return nil, errors.Join(err, system.RemoveAll(s.path))
	}
	s.logFault = s.openLogs(dir)
	return s, nil
}

// openLogs opens damaged logs as far as they can be read, and still returns the damage.
func (s *scratch) openLogs(dir *datadir.Dir) (err error) {
	cfg := txlog.Config{Dir: filepath.Join(s.path, datadir.RaftDir), NodeID: dir.NodeID(), Peers: s.peers, Sealed: dir.Runs().Last().Step}
	if err := datadir.Copy(filepath.Join(dir.Path, datadir.RaftDir), cfg.Dir); err != nil {
		return fmt.Errorf("copy the logs: %w", err)
	}
	s.logs, err = txlog.Open(cfg)
	if !errors.Is(err, txlog.ErrDamaged) {
		return err
	}
	damage := err
	cfg.Salvage = true
	s.logs, err = txlog.Open(cfg)
	return errors.Join(damage, err)
}

func (s *scratch) close() error {
	if s.logs != nil {
		s.logs.Close()
	}
	s.peers.Close()
	return system.RemoveAll(s.path)
}

// read gives work a duplicate of a copy's state, which has executed as much of its log as it can.
func (s *scratch) read(ctx context.Context, c folderCopy, work func(*partition.Partition, condition) error) (err error) {
	part, err := s.duplicate(ctx, c)
	if err != nil {
		return fmt.Errorf("open %s: %w", c.dir, err)
	}
	defer func() { err = errors.Join(err, part.Close()) }()
	var found condition
	var differed atomic.Bool
	part.TolerateVerdicts(func(partition.Finding) { differed.Store(true) })
	if !c.quarantined {
		tailFault := s.applyTail(ctx, c, part)
		if fault := errors.Join(s.logFault, tailFault); fault != nil {
			found.incomplete = oneLine(fault)
		}
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	found.differed = differed.Load()
	found.last = part.Position().Revision
	return work(part, found)
}

func (s *scratch) duplicate(ctx context.Context, c folderCopy) (*partition.Partition, error) {
	dir := filepath.Join(s.path, "state")
	if err := system.RemoveAll(dir); err != nil {
		return nil, err
	}
	if err := datadir.Copy(c.dir, dir); err != nil {
		return nil, err
	}
	env, err := lang.NewEnv()
	if err != nil {
		return nil, err
	}
	var part *partition.Partition
	part = partition.New(partition.Config{
		Group:    c.group,
		Store:    store.Options{Dir: dir, MemTableBytes: store.MinMemTableBytes},
		Env:      env,
		Log:      slog.New(slog.DiscardHandler),
		Applied:  func([]engine.Applied) {},
		Diverged: func(partition.Finding) {},
		Fatal: func(error) {
			go func() { _ = part.Close() }() // a failed Apply returns its error only after this
		},
	})
	if _, err := part.Open(ctx.Done()); err != nil {
		return nil, err
	}
	// This finds a state that failed while it opened. Nothing would end its Apply.
	if err := part.Flush(); err != nil {
		return nil, errors.Join(err, part.Close())
	}
	return part, nil
}

// applyTail executes the rest of a copy's log. Any entry there may have been acknowledged.
func (s *scratch) applyTail(ctx context.Context, c folderCopy, part *partition.Partition) error {
	if s.logs == nil || !s.logs.HasData(c.Shard, c.Replica) {
		return nil
	}
	err := s.logs.ReadTail(ctx, c.Shard, c.Replica, part.Position().Index, part.ApplyStored)
	err = errors.Join(err, part.Flush())
	// A state that has halted takes further entries without executing them.
	if f := part.Fault(); f != nil {
		return fmt.Errorf("this program can't execute entry %d: %s", f.Index, f.Reason)
	}
	return err
}

// nowhere is the address that noSockets pretends to have.
var nowhere = &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1}

// noSockets keeps the logs of a former node away from every network.
type noSockets struct{}

func (noSockets) Dial(context.Context, string) (net.Conn, error) { return nil, net.ErrClosed }

func (noSockets) Listen(string) (net.Listener, error) {
	return &idleListener{closed: make(chan struct{})}, nil
}

// idleListener never gets a connection.
type idleListener struct {
	closing sync.Once
	closed  chan struct{}
}

func (l *idleListener) Addr() net.Addr { return nowhere }

func (l *idleListener) Accept() (net.Conn, error) {
	<-l.closed
	return nil, net.ErrClosed
}

func (l *idleListener) Close() error {
	l.closing.Do(func() { close(l.closed) })
	return nil
}
