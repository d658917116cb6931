package speed

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
	"lockstep/bench/load"
	"lockstep/engine/file"
	"lockstep/router/client"
	"lockstep/testdata/bank"
)

const (
	mebibyte = 1 << 20
	// smallestFile has several pieces.
	smallestFile = mebibyte
	// checkedPath is the path of the file that is read back from every copy.
	checkedPath = "bench/file"
)

// FilesConfig configures two runs with files. Each has a new cluster.
type FilesConfig struct {
	Cluster cluster.Config // bench must start it itself: no Servers
	Seed    uint64

	Size        int64         // of the file that is measured; 0: leave this part out
	Quiet       time.Duration // compactions have settled if the nodes write almost nothing for this long
	Repeat      int           // pairs of transfers with and without an upload
	Duration    time.Duration // of each half of a pair
	Connections int           // that send transfers

	KillSize int64         // of the file that is uploaded while nodes are killed; 0: leave this part out
	Down     time.Duration // how long a killed node stays down

	// Progress receives messages about the progress; nil: none. It must return quickly.
	Progress func(string)
}

// Files is the result of RunFiles. It has no figures if a check failed.
type Files struct {
	*FileSpeed
	*KilledUpload
	Checks check.Results `json:"checks"`
}

// Validate returns an error that names the first invalid field and the valid values.
func (c *FilesConfig) Validate() error {
	valid := func(size int64) bool { return size == 0 || size >= smallestFile && size <= file.MaxBytes }
	switch {
	case len(c.Cluster.Servers) > 0 || c.Cluster.Group == "":
		return errors.New("files needs its own cluster and a group: leave the servers out, and name a group")
	case !valid(c.Size):
		return fmt.Errorf("size %d: must be 0, or 1MiB to 4GiB", c.Size)
	case !valid(c.KillSize):
		return fmt.Errorf("kill size %d: must be 0, or 1MiB to 4GiB", c.KillSize)
	case c.Size+c.KillSize == 0:
		return errors.New("size and kill size are both 0: there is nothing to measure")
	case c.Quiet <= 0 || c.Quiet > cluster.Patience:
		return fmt.Errorf("quiet %v: must be above 0, and at most %v", c.Quiet, cluster.Patience)
	case c.Repeat < 1 || c.Repeat > load.MaxRepeat:
		return fmt.Errorf("repeat %d: must be 1 to %d", c.Repeat, load.MaxRepeat)
	case c.Down < 0 || c.Down > cluster.Patience/3:
		return fmt.Errorf("down %v: must be 0 to %v", c.Down, cluster.Patience/3)
	}
	return errors.Join(load.ValidTime(0, c.Duration), load.ValidWork(c.Connections, 2))
}

// RunFiles measures and checks. An error of type *check.Error comes with the result.
func RunFiles(ctx context.Context, cfg FilesConfig) (*Files, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg.Progress, cfg.Cluster.Schema = load.OrDiscard(cfg.Progress), bank.Schema
	result := &Files{}
	for _, part := range []struct {
		name string
		size int64
		run  func(*fileRun, context.Context, *Files) (check.Results, error)
	}{{"speed", cfg.Size, (*fileRun).speed}, {"kills", cfg.KillSize, (*fileRun).kills}} {
		if part.size == 0 {
			continue
		}
		checked, err := cluster.With(ctx, cfg.Cluster, cfg.Progress, func(ctx context.Context, c *cluster.Cluster) (*Files, error) {
			r, err := cfg.begin(ctx, c, part.size)
			if err != nil {
				return nil, err
			}
			defer r.client.Close()
			checks, err := part.run(r, ctx, result)
			if err := errors.Join(err, c.Fault()); err != nil {
				return nil, err
			}
			copies, err := r.audit(ctx)
			if err != nil {
				return nil, err
			}
			result.Checks = append(result.Checks, harness.OfPart(part.name, append(checks, copies...))...)
			return &Files{Checks: result.Checks}, result.Checks.Failure()
		})
		if err != nil {
			return checked, err
		}
	}
	return result, nil
}

// fileRun is one part of RunFiles. It must leave its content at checkedPath.
type fileRun struct {
	*FilesConfig
	cluster *cluster.Cluster
	client  *client.Client // begins at a node that is not the primary
	content load.Noise
	sum     string // the content's SHA-256
}

func (cfg *FilesConfig) begin(ctx context.Context, c *cluster.Cluster, size int64) (r *fileRun, err error) {
	r = &fileRun{FilesConfig: cfg, cluster: c, content: load.Noise{Seed: load.Mix(cfg.Seed), Size: size}}
	r.Progress("hashing the content")
	if r.sum, err = load.SHA256(r.content.Reader()); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, cluster.StartTime)
	defer cancel()
	primary, err := c.Primary(ctx)
	if err != nil {
		return nil, err
	}
	follower := slices.IndexFunc(c.Nodes(), func(n *cluster.Node) bool { return n.Name != primary })
	if follower < 0 {
		return nil, errors.New("files needs more than one node")
	}
	r.client, err = r.clientAt(follower)
	return r, err
}

// clientAt returns a patient client that begins at a node, and goes on to the others if that fails.
func (r *fileRun) clientAt(node int) (*client.Client, error) {
	all := r.cluster.Servers()
	return r.clientOf(slices.Concat(all[node:], all[:node])...)
}

func (r *fileRun) clientOf(servers ...string) (*client.Client, error) {
	return r.cluster.NewClient(client.Config{Servers: servers, Timeout: cluster.Patience, AttemptTimeout: cluster.AdminTime, DialPatience: -1})
}

// showSent shows how much of the content has been sent.
func (r *fileRun) showSent(p client.FileProgress) {
	r.Progress(fmt.Sprintf("uploading: %d of %d MiB", p.Bytes/mebibyte, r.content.Size/mebibyte))
}

// put uploads content. sent may be nil.
func (r *fileRun) put(ctx context.Context, path string, content load.Noise, sent func(client.FileProgress)) error {
	options := client.PutFileOptions{Size: content.Size, Progress: sent}
	if _, err := r.client.Files(r.cluster.Group).Put(ctx, path, content.Reader(), options); err != nil {
		return fmt.Errorf("uploading %s: %w", path, err)
	}
	return nil
}

// eachCopy calls f for one node after another, as soon as the node's own copy has the file. The
// client can reach only that node.
func (r *fileRun) eachCopy(ctx context.Context, f func(*cluster.Node, *client.Client) error) error {
	ctx, cancel := context.WithTimeout(ctx, copyTime)
	defer cancel()
	stored, err := r.client.Files(r.cluster.Group).Stat(ctx, checkedPath)
	if err != nil {
		return fmt.Errorf("looking up %s: %w", checkedPath, err)
	}
	for _, n := range r.cluster.Nodes() {
		one, err := r.clientOf(n.HTTP)
		if err != nil {
			return err
		}
		r.Progress("waiting until " + n.Name + " has the file")
		err = await.Until(ctx, n.Name+" has the file", func(ctx context.Context) error {
			if err := r.cluster.Fault(); err != nil {
				return err
			}
			own, err := one.Files(r.cluster.Group).Get(ctx, checkedPath, client.GetFileOptions{ReadOptions: ownCopy, Length: 1})
			if err != nil {
				return err
			}
			defer own.Close()
			if own.Info.Revision != stored.Revision {
				return fmt.Errorf("its file has revision %d instead of %d", own.Info.Revision, stored.Revision)
			}
			return nil
		})
		if err == nil {
			err = f(n, one)
		}
		one.Close()
		if err != nil {
			return err
		}
	}
	return nil
}

var ownCopy = client.ReadOptions{Consistency: "local"}

// audit reads the file from every copy, and compares the copies.
func (r *fileRun) audit(ctx context.Context) (check.Results, error) {
	var f check.Finding
	err := r.eachCopy(ctx, func(n *cluster.Node, one *client.Client) error {
		r.Progress("reading the file from " + n.Name)
		body, err := one.Files(r.cluster.Group).Get(ctx, checkedPath, client.GetFileOptions{ReadOptions: ownCopy})
		sum := ""
		if err == nil {
			defer body.Close()
			sum, err = load.SHA256(body)
		}
		if err != nil {
			f.Add("the file on %s could not be read: %v", n.Name, err)
		} else if sum != r.sum {
			f.Add("the file on %s has the SHA-256 %s", n.Name, sum)
		}
		return context.Cause(ctx)
	})
	if err != nil {
		return nil, err
	}
	r.Progress("comparing the copies")
	v, err := r.cluster.Client().Verify(ctx, r.cluster.Group, copyTime) // CheckCopies doesn't wait for gigabytes
	if err != nil {
		return nil, fmt.Errorf("comparing the copies of %s: %w", r.cluster.Group, err)
	}
	unchanged := f.Result("file_unchanged", "%d bytes from each of %d nodes, SHA-256 %s", r.content.Size, len(r.cluster.Nodes()), r.sum)
	return check.Results{unchanged, cluster.CheckDigests(v), r.cluster.CheckNodes()}, nil
}
