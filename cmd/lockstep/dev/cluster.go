package dev

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/txlog/child"
	"lockstep/txlog/system"
)

// Node is one node of a running cluster.
type Node struct {
	Name string `json:"name"`
	HTTP string `json:"http"`
	PID  int    `json:"pid"`
	Site string `json:"site,omitempty"`
}

// Info describes a ready cluster. It is the output of --json.
type Info struct {
	Group string `json:"group"`
	Data  string `json:"data"`
	Nodes []Node `json:"nodes"`
}

// member is a node of the cluster, running or not.
type member struct {
	name, http, raft string
	data, log        string
	site             string
	args             []string

	turn sync.Mutex // held while the member is being started or stopped

	relaunched chan struct{} // signalled after each launch

	proc  *child.Process // the last run; guarded by Cluster.mu
	pause time.Duration  // delay before an automatic restart; only the watcher uses it
}

// Cluster is a running cluster. It ends with Stop.
type Cluster struct {
	o        Options
	dir      string
	lock     *os.File
	rec      *record
	fresh    bool // the folder was new, or its cluster never got ready
	launcher child.Launcher
	members  []*member
	control  *control
	up       atomic.Bool // the cluster has been ready

	mu       sync.Mutex
	stopping bool
	stopped  chan struct{} // closed when stopping begins
	watchers sync.WaitGroup
}

// Start starts a cluster, creates its group if it is new, and waits until it is ready. After an
// error nothing keeps running.
func Start(ctx context.Context, o Options) (*Cluster, error) {
	c, err := open(o)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, startTime)
	defer cancel()
	if err := c.bringUp(ctx); err != nil {
		return nil, errors.Join(err, c.Stop())
	}
	return c, nil
}

// open locks the folder and checks the ports. It starts no process.
func open(o Options) (c *Cluster, err error) {
	if o.Data == "" {
		if o.Data, err = DataFolder(o.Port); err != nil {
			return nil, err
		}
	}
	dir, err := filepath.Abs(o.Data)
	if err != nil {
		return nil, fmt.Errorf("--data: %w", err)
	}
	o.Data = dir
	lock, rec, err := lockFolder(dir)
	if err != nil {
		return nil, err
	}
	c = &Cluster{dir: dir, lock: lock, rec: rec, fresh: rec == nil || !rec.Made, stopped: make(chan struct{})}
	defer func() {
		if err != nil {
			_ = system.Unlock(lock)
		}
	}()
	if err := o.complete(rec); err != nil {
		return nil, err
	}
	if err := o.checkPorts(); err != nil {
		return nil, err
	}
	if err := keepDescriptors(); err != nil {
		return nil, err
	}
	c.o = o
	for i := range o.Nodes {
		c.members = append(c.members, o.member(i))
	}
	if c.control, err = listen(o.Port + raftOffset + o.Nodes); err != nil {
		return nil, err
	}
	c.launcher = child.NewLauncher()
	return c, nil
}

func nodeName(i int) string { return fmt.Sprintf("n%d", i+1) }

// member describes the i-th node, from 0.
func (o *Options) member(i int) *member {
	m := &member{
		name: nodeName(i),
		http: address(o.Port + i),
		raft: address(o.Port + raftOffset + i),

		relaunched: make(chan struct{}, 1),
	}
	m.data = filepath.Join(o.Data, m.name)
	m.log = filepath.Join(o.Data, m.name+".log")
	m.args = []string{"serve", "--name", m.name, "--data", m.data, "--http", m.http, "--raft", m.raft, "--memory", fmt.Sprint(o.Memory / int64(o.Nodes))}
	if o.Sites != nil {
		m.site = o.Sites[i*len(o.Sites)/o.Nodes]
		m.args = append(m.args, "--labels", "site="+m.site)
	}
	if o.AllowDeploy {
		m.args = append(m.args, "--tasks-deployed", "--"+OpenDeployFlag)
	}
	if i == 0 {
		m.args = append(m.args, "--bootstrap")
	} else {
		m.args = append(m.args, "--join", address(o.Port+raftOffset))
	}
	return m
}

// bringUp starts the children and waits until the cluster is ready.
func (c *Cluster) bringUp(ctx context.Context) error {
	if err := c.writeRecord(!c.fresh); err != nil {
		return err
	}
	first := c.members[0]
	if err := c.launch(first); err != nil {
		return err
	}
	if c.fresh {
		if err := c.waitAlive(ctx, first); err != nil {
			return err
		}
	}
	for _, m := range c.members[1:] {
		if err := c.launch(m); err != nil {
			return err
		}
	}
	if c.fresh {
		if err := c.createGroup(ctx); err != nil {
			return err
		}
	}
	for _, m := range c.members {
		if err := c.waitReady(ctx, m); err != nil {
			return err
		}
	}
	if err := c.writeRecord(true); err != nil {
		return err
	}
	c.up.Store(true)
	c.control.serve(c)
	for _, m := range c.members {
		c.watchers.Go(func() { c.watch(m) })
	}
	return nil
}

func (c *Cluster) writeRecord(made bool) error {
	c.rec = &record{
		Version: recordVersion,
		Nodes:   c.o.Nodes, Copies: c.o.Copies, Group: c.o.Group, Port: c.o.Port, Sites: c.o.Sites, Made: made,
		PID: os.Getpid(), Control: c.control.address(), Token: c.control.token,
	}
	return c.rec.write(c.dir)
}

// launch starts a stopped member.
func (c *Cluster) launch(m *member) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stopping {
		return errStopping
	}
	if err := os.MkdirAll(m.data, 0o700); err != nil {
		return fmt.Errorf("creating %s's data folder: %w", m.name, err)
	}
	cmd := exec.Command(c.o.Executable, m.args...)
	cmd.Dir, cmd.Env = m.data, childEnvironment(os.Environ())
	p, err := c.launcher.Launch(cmd, m.log, child.Start)
	if err != nil {
		return fmt.Errorf("starting %s: %w", c.o.Executable, err)
	}
	m.proc = p
	select {
	case m.relaunched <- struct{}{}:
	default:
	}
	return nil
}

var errStopping = errors.New("the cluster is being stopped")

// Fresh reports whether Start created the cluster.
func (c *Cluster) Fresh() bool { return c.fresh }

// Info describes the cluster as it runs now.
func (c *Cluster) Info() Info {
	c.mu.Lock()
	defer c.mu.Unlock()
	info := Info{Group: c.o.Group, Data: c.dir}
	for _, m := range c.members {
		info.Nodes = append(info.Nodes, m.node())
	}
	return info
}

// node describes a member. The cluster's lock is held.
func (m *member) node() Node {
	n := Node{Name: m.name, HTTP: m.http, Site: m.site}
	if m.proc != nil {
		n.PID = m.proc.Pid
	}
	return n
}

// Stop stops all nodes, giving each time to hand over and drain, and unlocks the folder.
func (c *Cluster) Stop() error {
	c.mu.Lock()
	c.stopping = true
	close(c.stopped)
	var running []*member
	for _, m := range c.members {
		if m.proc != nil {
			running = append(running, m)
		}
	}
	c.mu.Unlock()
	c.control.close()
	var stops sync.WaitGroup
	left := newSurvivors(len(running), len(c.members))
	for _, m := range running {
		stops.Go(func() {
			if stop(m.proc, left.few) {
				c.o.Notice(fmt.Sprintf("%s did not stop within %v and was killed", m.name, stopTime))
			}
			left.ended()
		})
	}
	stops.Wait()
	c.watchers.Wait()
	c.launcher.Close()
	c.rec.PID, c.rec.Control, c.rec.Token = 0, "", ""
	return errors.Join(c.rec.write(c.dir), system.Unlock(c.lock))
}
