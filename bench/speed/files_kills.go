package speed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/load"
	"lockstep/router/client"
)

// oldBytes is the size of the content that is replaced: more than one piece, and cheap to read often.
const oldBytes = 300_000

// KilledUpload describes an upload during which nodes were killed.
type KilledUpload struct {
	Size    float64      `json:"killed_upload_mib"`
	Seconds float64      `json:"killed_upload_seconds"`
	Kills   []UploadKill `json:"kills"`
}

// UploadKill is one kill during an upload.
type UploadKill struct {
	Node      string  `json:"killed"`
	Receiving bool    `json:"receiving"`
	Primary   bool    `json:"primary"`
	Sent      float64 `json:"sent_percent"`
}

// uploadKiller kills nodes from within the client's reports of progress. So each kill breaks into a
// request, and the upload can't finish before both, however small the file is.
type uploadKiller struct {
	*fileRun
	connected atomic.Pointer[string] // the address to which the upload last connected
	sentAll   atomic.Bool            // from now on the new content may be visible

	kills    []UploadKill
	restarts errgroup.Group
}

// kills replaces a file while nodes are killed, and watches what its path shows.
func (r *fileRun) kills(ctx context.Context, result *Files) (check.Results, error) {
	old := r.content.Other(0, oldBytes)
	oldSum, err := load.SHA256(old.Reader())
	if err != nil {
		return nil, err
	}
	if err := r.put(ctx, checkedPath, old, nil); err != nil {
		return nil, err
	}
	k := &uploadKiller{fileRun: r}
	var f check.Finding
	looks := 0
	watch := func(ctx context.Context, stop <-chan struct{}) error {
		return await.Repeat(ctx, stop, func() error {
			looks++
			if err := k.look(ctx, looks%len(r.cluster.Nodes()), oldSum); err != nil {
				f.Add("read %d: %v", looks, err)
			}
			return nil
		})
	}
	err = await.Beside(ctx, watch, func(ctx context.Context) (err error) {
		result.KilledUpload, err = k.upload(ctx)
		return err
	})
	return check.Results{f.Result("only_old_content", "%d reads during the upload", looks)}, err
}

// upload uploads the content, and returns when all nodes have been restarted.
func (k *uploadKiller) upload(ctx context.Context) (*KilledUpload, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	traced := httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GetConn: func(address string) { k.connected.Store(&address) }})
	began := time.Now()
	err := k.put(traced, checkedPath, k.content, func(p client.FileProgress) {
		k.showSent(p)
		if err := k.reached(ctx, p.Bytes); err != nil {
			cancel(err)
		}
	})
	seconds := time.Since(began).Seconds()
	err = cmp.Or(context.Cause(ctx), err)
	return &KilledUpload{float64(k.content.Size) / mebibyte, seconds, k.kills}, errors.Join(err, k.restarts.Wait())
}

// reached kills the receiving node after a third of the content, and the primary after two thirds.
func (k *uploadKiller) reached(ctx context.Context, offset int64) error {
	for len(k.kills) < 2 && offset > k.content.Size*int64(len(k.kills)+1)/3 {
		if err := k.kill(ctx, offset); err != nil {
			return err
		}
	}
	if offset == k.content.Size {
		k.sentAll.Store(true)
	}
	return nil
}

// kill kills the next node, and restarts it later. Only one node is down at a time.
func (k *uploadKiller) kill(ctx context.Context, offset int64) error {
	if err := k.restarts.Wait(); err != nil {
		return err
	}
	asking, cancel := context.WithTimeout(ctx, cluster.Patience)
	defer cancel()
	primary, err := k.cluster.Primary(asking)
	if err != nil {
		return err
	}
	receiving, err := k.receiving()
	if err != nil {
		return err
	}
	name := receiving
	if len(k.kills) > 0 {
		name = primary
	}
	n, err := k.cluster.Node(name)
	if err != nil {
		return err
	}
	k.cluster.Kill(n)
	k.kills = append(k.kills, UploadKill{name, name == receiving, name == primary, 100 * float64(offset) / float64(k.content.Size)})
	k.restarts.Go(func() error {
		if !await.Sleep(ctx, k.Down) {
			return context.Cause(ctx)
		}
		return k.cluster.Start(n)
	})
	return nil
}

// receiving returns the name of the node that receives the upload.
func (k *uploadKiller) receiving() (string, error) {
	address := k.connected.Load()
	for _, n := range k.cluster.Nodes() {
		if address != nil && strings.HasSuffix(n.HTTP, *address) {
			return n.Name, nil
		}
	}
	return "", errors.New("the upload is connected to none of the nodes")
}

// look reads the path, beginning at a node. It returns an error unless the path shows the whole old
// content, or the new one after all of that was sent.
func (k *uploadKiller) look(ctx context.Context, node int, oldSum string) error {
	one, err := k.clientAt(node)
	if err != nil {
		return err
	}
	defer one.Close()
	body, err := one.Files(k.cluster.Group).Get(ctx, checkedPath, client.GetFileOptions{})
	if err != nil {
		return err
	}
	defer body.Close()
	if body.Info.SHA256 == k.sum && k.sentAll.Load() {
		return nil // the audit reads it
	}
	if body.Info.SHA256 != oldSum {
		return fmt.Errorf("the path shows %d bytes with the SHA-256 %s", body.Info.Size, body.Info.SHA256)
	}
	sum, err := load.SHA256(body)
	switch {
	case client.HasCode(err, "changed") && k.sentAll.Load():
		return nil // the node was killed, and the file was replaced before the download continued
	case err == nil && sum != oldSum:
		return fmt.Errorf("the old content has changed to the SHA-256 %s", sum)
	}
	return err
}
