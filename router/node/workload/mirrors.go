package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/client"
	"lockstep/router/mirror"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/subject"
	"lockstep/router/node/monitor"
	"lockstep/router/node/process"
	"lockstep/router/node/remote"
	"lockstep/router/node/replica"
	"lockstep/router/tasks"
	"lockstep/txlog/cert"
	"lockstep/txlog/loglimit"
)

const (
	// mirrorPatience is how long a mirror only fails before that counts as a failure of its task, which
	// moves it to another node in the end.
	mirrorPatience = 30 * time.Second
	// A mirror that needs a person looks again after a pause that doubles from firstRetry to lastRetry.
	firstRetry = time.Second
	lastRetry  = 15 * time.Second
	// After a load in vain, the pause is restAfterLoad times as long as that, up to longestRest.
	restAfterLoad = 5
	longestRest   = 10 * time.Minute
	// maxMirrorError limits the text in a node's report.
	maxMirrorError = 1000
	// reportKept is how long a verification, or its result, waits for the request to be repeated.
	reportKept = 10 * time.Second
)

// mirrorWork has the mirrors and their verifications on this node, by the names of their tasks.
type mirrorWork struct {
	wl        *Runner
	mu        sync.Mutex
	running   map[string]heldMirror
	verifying map[string]*verification
}

// heldMirror outlasts a run that has failed, so that its error stays visible.
type heldMirror struct {
	*mirror.Mirror
	held tasks.Held
}

type verification struct {
	*mirror.Mirror
	held   tasks.Held
	cancel context.CancelFunc
	asked  time.Time // when the last request ended
	asking int       // requests that wait
	done   chan struct{}
	report *client.MirrorReport
	err    error
}

func (w *mirrorWork) subject() subject.Subject {
	return subject.Subject{
		Name: "mirrors", Since: engine.FormatGuards,
		Questions: subject.Questions{
			"mirror_targets": func(context.Context, remote.Question) (any, error) { return w.targetNames(), nil },
			"compare_mirror": w.wl.withReplica(func(ctx context.Context, _ *replica.Replica, q remote.Question) (any, error) {
				return w.verify(ctx, q.Task)
			}),
		},
		Holder: subject.Holder{Hold: w.dropVerifications}, // the mirrors themselves run as tasks
		Report: func(r *monitor.NodeReport) { r.Mirrors = w.statuses() },
	}
}

// open returns a task's mirror, and a client for this node. The caller closes that.
func (w *mirrorWork) open(h *tasks.Held, token string, log *slog.Logger) (*mirror.Mirror, *client.Client, error) {
	d, cfg := h.Definition.Mirror, &w.wl.Self.Config
	m, err := mirror.New(mirror.Config{
		Group: h.Group, Target: cfg.MirrorTargets[d.Target], Schema: d.Schema, Tables: d.Tables, RoundTimes: d.RoundTimes, ReplaceNUL: d.ReplaceNUL,
		Reload: d.Reload, Patience: mirrorPatience, Owner: fmt.Sprint(w.wl.Dir.Cluster(), h.Key), Epoch: h.Epoch, Log: log,
	})
	if err != nil {
		return nil, nil, err
	}
	var files cert.Files
	server, authority := cfg.TaskServer()
	files.CA = authority
	files.Cert, files.Key = cfg.TaskCertificate()
	transport := &http.Transport{DisableKeepAlives: true, DisableCompression: true} // and no proxy
	if files != (cert.Files{}) {
		if transport.TLSClientConfig, err = cert.ForClient(files); err != nil {
			return nil, nil, err
		}
	}
	source, err := client.New(client.Config{Servers: []string{server}, Token: token, Transport: transport, UserAgent: "lockstep-mirror"})
	return m, source, err
}

// run runs a mirror until ctx ends, or until another node might do better.
func (w *mirrorWork) run(ctx context.Context, h *tasks.Held, setup tasks.Setup, out io.Writer) error {
	log := slog.New(loglimit.Handler(slog.NewTextHandler(out, &slog.HandlerOptions{ReplaceAttr: withoutTime})))
	defer loglimit.Flush(log)
	m, source, err := w.open(h, setup.Token, log)
	if err != nil {
		return err
	}
	defer source.Close()
	w.mu.Lock()
	w.running[h.Task] = heldMirror{m, *h}
	w.mu.Unlock()
	last := ""
	for pause := firstRetry; ; pause = min(2*pause, lastRetry) {
		began, from := time.Now(), m.Status().Time
		err := m.Run(ctx, source)
		if ctx.Err() != nil {
			return nil
		}
		s := m.Status() // operators see the output and the exit, and its error has no values of rows
		if s.Error != last {
			last, pause = s.Error, firstRetry
			fmt.Fprintln(out, last)
		}
		if s.Phase != mirror.Stopped || client.IsFenced(err) || client.HasCode(err, "unauthenticated") {
			return errors.New(s.Error)
		}
		if s.Rows > 0 && s.Time.Equal(from) {
			pause = max(pause, min(restAfterLoad*time.Since(began), longestRest))
		}
		process.Sleep(ctx, pause)
	}
}

// withoutTime is for a task's output, whose lines have their own.
func withoutTime(_ []string, a slog.Attr) slog.Attr {
	if a.Key == slog.TimeKey {
		return slog.Attr{}
	}
	return a
}

// Mirrors describes the mirrors that this node holds.
func (wl *Runner) Mirrors() []api.MirrorStatus { return wl.mirrors.statuses() }

func (w *mirrorWork) statuses() (all []api.MirrorStatus) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for name, m := range w.running {
		if !slices.ContainsFunc(w.wl.runner.States(), func(s tasks.State) bool {
			return s.Task == name && s.Epoch == m.held.Epoch && s.Version == m.held.Version
		}) {
			delete(w.running, name)
			continue
		}
		s := m.Status()
		all = append(all, api.MirrorStatus{
			Mirror: name, Group: m.held.Group, Node: w.wl.Self.Config.Name, Epoch: m.held.Epoch, Version: m.held.Version,
			Phase: s.Phase, Revision: s.Revision, DelayMillis: s.Delay.Milliseconds(),
			Table: s.Table, Rows: s.Rows, LastError: catalog.Truncate(s.Error, maxMirrorError), LastErrorTime: s.ErrorTime, WaitsFor: s.WaitsFor,
			Row: catalog.Truncate(s.Row, maxMirrorError), Cause: catalog.Truncate(s.Cause, maxMirrorError),
		})
	}
	slices.SortFunc(all, func(a, b api.MirrorStatus) int { return cmp.Compare(a.Mirror, b.Mirror) })
	return all
}

// VerifyMirror compares a mirror with its group, on the mirror's holder. That goes on briefly when ctx
// ends, and a repeated call waits for it.
func (wl *Runner) VerifyMirror(ctx context.Context, group, name string) (report client.MirrorReport, err error) {
	s, err := wl.Task(ctx, group, name, nil)
	if err != nil {
		return report, err
	}
	holder, held := wl.Catalog.Current().NodeNamed(s.Holder)
	switch {
	case s.Definition == nil || s.Mirror == nil:
		return report, &api.Problem{Code: "invalid", Group: group, Detail: fmt.Sprintf("the task %s is no mirror: lockstep mirror list shows those", name)}
	case !held:
		return report, &api.Problem{Code: "unavailable", Group: group, Detail: fmt.Sprintf("no node holds the mirror %s: lockstep status says why", name)}
	case holder.ID == wl.Self.ID:
		return wl.mirrors.verify(ctx, name)
	}
	err = wl.Remote.AskNode(ctx, holder.ID, remote.Question{Op: "compare_mirror", Group: group, Task: name}, &report)
	if err != nil && ctx.Err() == nil && !errors.As(err, new(*api.Problem)) {
		err = &api.Problem{Code: "unavailable", Group: group, Detail: fmt.Sprintf("node %s has the mirror %s, and doesn't answer: try again when the mirror has moved", s.Holder, name)}
	}
	return report, err
}

func (w *mirrorWork) verify(ctx context.Context, name string) (client.MirrorReport, error) {
	v, err := w.beginVerification(name)
	if err != nil {
		return client.MirrorReport{}, err
	}
	defer func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		v.asking, v.asked = v.asking-1, time.Now()
	}()
	select {
	case <-v.done:
	case <-ctx.Done():
		return client.MirrorReport{}, &api.Problem{Code: "outcome_unknown", Detail: fmt.Sprintf("%d rows are read so far: repeat the request to wait for the rest", v.Status().Rows)}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.verifying[name] == v {
		delete(w.verifying, name)
	}
	if errors.Is(v.err, mirror.ErrUnreachable) {
		return client.MirrorReport{}, &api.Problem{Code: "unavailable", Detail: v.err.Error() + ": try again when it runs"}
	} else if v.err != nil {
		return client.MirrorReport{}, &api.Problem{Code: "invalid", Detail: "the mirror can't be compared: " + v.err.Error()}
	}
	return *v.report, nil
}

// beginVerification returns the verification that is under way, or a new one.
func (w *mirrorWork) beginVerification(name string) (*verification, error) {
	all, _ := w.wl.heldTasks(nil)
	w.mu.Lock()
	defer w.mu.Unlock()
	later := &api.Problem{Code: "starting", Detail: fmt.Sprintf("the mirror %s is moving or starting: try again", name)}
	i := slices.IndexFunc(all, func(h tasks.Held) bool { return h.Task == name && h.Definition.Mirror != nil })
	if i < 0 {
		return nil, later
	}
	if v := w.verifying[name]; v != nil && v.held.Epoch == all[i].Epoch && v.held.Version == all[i].Version {
		v.asking++
		return v, nil
	} else if v != nil {
		v.cancel()
	}
	if err := w.wl.runner.Refuse(all[i].Definition); err != nil {
		return nil, &api.Problem{Code: "invalid", Detail: err.Error()}
	}
	token, err := w.wl.token(&all[i])
	if err != nil {
		return nil, later
	}
	m, source, err := w.open(&all[i], token, nil)
	if err != nil {
		return nil, &api.Problem{Code: "invalid", Detail: err.Error()}
	}
	ctx, cancel := context.WithCancel(w.wl.Self.Ctx)
	v := &verification{Mirror: m, held: all[i], cancel: cancel, asking: 1, done: make(chan struct{})}
	if !w.wl.Self.GoUnlessStopping(func() {
		defer source.Close()
		defer cancel()
		v.report, v.err = m.Verify(ctx, source)
		close(v.done)
	}) {
		cancel()
		source.Close()
		return nil, later
	}
	w.verifying[name] = v
	return v, nil
}

// dropVerifications ends those that nobody waits for. Their locks would keep a mirror from changing tables.
func (w *mirrorWork) dropVerifications() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for name, v := range w.verifying {
		if v.asking == 0 && time.Since(v.asked) > reportKept {
			v.cancel()
			delete(w.verifying, name)
		}
	}
}

// check refuses a mirror that could never run, or would write to the schema of another.
func (w *mirrorWork) check(ctx context.Context, cat *catalog.Catalog, put api.TaskPut) error {
	d := put.Definition
	if d.Mirror == nil {
		return nil
	}
	schema := cmp.Or(d.Mirror.Schema, d.Group)
	if err := mirror.CheckSchema(schema); err != nil {
		return &api.Problem{Code: "invalid", Group: d.Group, Detail: err.Error()}
	}
	for _, t := range cat.Tasks {
		if m := t.Definition.Mirror; m != nil && t.Name != put.Name && m.Target == d.Mirror.Target && cmp.Or(m.Schema, t.Group) == schema {
			return &api.Problem{Code: "already_exists", Group: d.Group, Detail: fmt.Sprintf("the mirror %s writes to the schema %s of %s already: choose another with --schema", t.Name, schema, m.Target)}
		}
	}
	known := w.targetNames()
	if row, ok := cat.Task(put.Name); ok && row.Definition.Mirror != nil { // it can be paused while its nodes are away
		known = append(known, row.Definition.Mirror.Target)
	}
	found := func(names []string) bool {
		known = append(known, names...)
		return slices.Contains(known, d.Mirror.Target)
	}
	if !found(nil) {
		w.wl.askForNames(ctx, cat, "mirror_targets", found)
	}
	if found(nil) {
		return nil
	}
	slices.Sort(known)
	return api.Invalid("/mirror/target", fmt.Sprintf("no node has a target of this name, of those that answer; they have %v: choose one, or add it to tasks.mirror_targets and restart the nodes", slices.Compact(known)))
}

func (w *mirrorWork) targetNames() []string {
	return slices.Collect(maps.Keys(w.wl.Self.Config.MirrorTargets))
}
