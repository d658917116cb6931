package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"lockstep/txlog/child"
)

// Programs are processes of other programs than Lockstep, run in the same way as nodes: they end
// with bench, and Close removes their data.
type Programs struct {
	Dir string // their folder; Close removes it

	launcher child.Launcher
	all      []*Node
	as       *syscall.Credential // the user they run as; nil: the one that runs bench
	ends     syscall.Signal      // the signal that asks a program to end
}

// NewPrograms creates the folder inside another one or, if that is empty, in the system's folder
// for temporary files. It belongs to the user that the programs run as.
func NewPrograms(within, name string, as *syscall.Credential, ends syscall.Signal) (*Programs, error) {
	dir, err := os.MkdirTemp(within, "lockstep-bench-"+name+"-")
	if err != nil {
		return nil, fmt.Errorf("creating the folder of %s: %w", name, err)
	}
	if as != nil {
		if err := os.Chown(dir, int(as.Uid), int(as.Gid)); err != nil {
			return nil, fmt.Errorf("changing the owner of the folder of %s: %w", name, err)
		}
	}
	return &Programs{Dir: dir, launcher: child.NewLauncher(), as: as, ends: ends}, nil
}

// Start starts a program. Its log is in the folder, beside its data.
func (p *Programs) Start(name, binary string, args ...string) error {
	n := &Node{Name: name, dir: p.Dir, log: filepath.Join(p.Dir, name+".log"), binary: binary, args: args, as: p.as}
	if err := n.start(p.launcher, binary); err != nil {
		return err
	}
	p.all = append(p.all, n)
	return nil
}

// Kill ends a program like kill -9. again restarts it.
func (p *Programs) Kill(name string) (again func() error, err error) {
	i := slices.IndexFunc(p.all, func(n *Node) bool { return n.Name == name })
	if i < 0 {
		return nil, fmt.Errorf("there is no program %s", name)
	}
	n := p.all[i]
	run, sent := n.signal(syscall.SIGKILL, true)
	if !sent {
		return nil, fmt.Errorf("killing %s: it does not run", name)
	}
	<-run.Done
	return func() error { return n.start(p.launcher, n.binary) }, nil
}

// Fault returns an error for the first program that ended by itself, with the end of its log.
func (p *Programs) Fault() error { return firstFault(p.all) }

// Close stops the programs, the last first, and removes their folder.
func (p *Programs) Close() error {
	for i := len(p.all) - 1; i >= 0; i-- {
		p.all[i].end(p.ends)
	}
	p.launcher.Close()
	if err := os.RemoveAll(p.Dir); err != nil {
		return fmt.Errorf("removing the programs' folder: %w", err)
	}
	return nil
}
