package verify

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"sync"

	"lockstep/engine/entry"
	"lockstep/engine/partition"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/service"
	"lockstep/router/order"
	"lockstep/txlog"
)

// digestQuestion asks a node for its replica's digests at a checkpoint.
type digestQuestion struct {
	Group      string `json:"group"`
	Checkpoint uint64 `json:"checkpoint"`
	Replica    uint64 `json:"replica,omitempty"` // the expected replica id; 0 accepts any
	Soon       bool   `json:"soon,omitempty"`    // don't wait for a scrub to end
}

// digestAnswer is the reply to a digestQuestion.
type digestAnswer struct {
	Revision uint64 `json:"revision"`
	Digest   string `json:"digest,omitempty"` // the hash of Content and Running
	Running  string `json:"running"`
	Content  string `json:"content,omitempty"`
	Pending  bool   `json:"pending,omitempty"` // the scrub has not ended
	// Unreadable says why the replica can't read its content.
	Unreadable string `json:"unreadable,omitempty"`
}

// Verify compares the contents of all replicas at one checkpoint, which is ordered like a
// transaction.
func (ver *Verifier) Verify(ctx context.Context, group string) (api.VerifyReport, error) {
	c := ver.Replicas.Get(group)
	cat := ver.Catalog.Current()
	if c == nil || group == catalog.SystemGroup {
		if _, ok := cat.Group(group); ok {
			return api.VerifyReport{}, &api.Problem{Code: "starting", Group: group, Detail: "this node has no copy of the group: ask a node that has one"}
		}
		return api.VerifyReport{}, api.UnknownGroup(group)
	}
	id := checkpointID()
	v, err := c.Order(ctx, &order.Request{Command: &entry.Checkpoint{ID: id, Contents: entry.ContentsAsked}})
	if err != nil {
		return api.VerifyReport{}, err
	}
	report := api.VerifyReport{Group: group, Revision: v.Outcome.Revision}
	replicas := cat.DataReplicas(group)
	report.Partitions = make([]api.VerifiedCopy, len(replicas))
	var asking sync.WaitGroup
	for i, p := range replicas {
		asking.Go(func() {
			report.Partitions[i] = ver.verifyReplica(ctx, cat, p, digestQuestion{Group: group, Checkpoint: id})
		})
	}
	asking.Wait()
	report.Equal = allEqual(report.Partitions)
	return report, nil
}

func checkpointID() uint64 {
	var raw [8]byte
	_, _ = rand.Read(raw[:]) // never fails: crypto/rand ends the process instead
	return binary.BigEndian.Uint64(raw[:])
}

func allEqual(replicas []api.VerifiedCopy) bool {
	for _, c := range replicas {
		if c.Error != "" || c.Digest != replicas[0].Digest || c.Revision != replicas[0].Revision {
			return false
		}
	}
	return len(replicas) > 0
}

func (ver *Verifier) verifyReplica(ctx context.Context, cat *catalog.Catalog, p catalog.Replica, q digestQuestion) api.VerifiedCopy {
	out := api.VerifiedCopy{Node: cat.NodeName(p.Node)}
	answer, err := ver.digestOf(ctx, p.Node, q)
	if err != nil {
		out.Error = err.Error()
		return out
	}
	out.Revision, out.Digest, out.Error = answer.Revision, answer.Digest, answer.Unreadable
	return out
}

func (ver *Verifier) digestOf(ctx context.Context, at txlog.NodeID, q digestQuestion) (digestAnswer, error) {
	if at == ver.Self.ID {
		return ver.ownDigest(ctx, q)
	}
	raw, err := json.Marshal(q)
	if err != nil {
		return digestAnswer{}, err
	}
	raw, err = ver.Peers.Call(ctx, uint64(at), service.Digest, raw)
	if err != nil {
		return digestAnswer{}, err
	}
	var a digestAnswer
	if err := json.Unmarshal(raw, &a); err != nil {
		return digestAnswer{}, fmt.Errorf("the node's answer can't be read: %w", err)
	}
	return a, nil
}

// AnswerDigest handles another node's request for the digests at a checkpoint.
func (ver *Verifier) AnswerDigest(ctx context.Context, _ uint64, raw []byte) ([]byte, error) {
	var q digestQuestion
	if err := json.Unmarshal(raw, &q); err != nil {
		return nil, fmt.Errorf("the request can't be read: %w", err)
	}
	a, err := ver.ownDigest(ctx, q)
	if err != nil {
		return nil, err
	}
	return json.Marshal(a)
}

func (ver *Verifier) ownDigest(ctx context.Context, q digestQuestion) (digestAnswer, error) {
	c := ver.Replicas.Get(q.Group)
	if c == nil {
		return digestAnswer{}, partition.ErrClosed
	}
	if own := c.Log.Replica(); q.Replica != 0 && q.Replica != own {
		return digestAnswer{}, fmt.Errorf("the copy here is replica %d", own)
	}
	if q.Soon {
		d, _, done, err := c.State.DigestsSoon(ctx, q.Checkpoint)
		if !done || err != nil {
			return digestAnswer{Pending: err == nil}, err
		}
		if c.State.Judged().Held != nil { // an operator may choose this state, and the log may not lead to it after a crash
			err = c.State.Flush()
		}
		return answerOf(d, err)
	}
	return answerOf(c.State.Digests(ctx, q.Checkpoint))
}

// answerOf encodes a replica's digests. Corrupt content is an answer, not an error.
func answerOf(d partition.Digests, err error) (digestAnswer, error) {
	if err != nil && !partition.IsDamage(err) {
		return digestAnswer{}, err
	}
	a := digestAnswer{Revision: d.Revision, Running: hex.EncodeToString(d.Running[:])}
	switch {
	case err != nil:
		a.Unreadable = err.Error()
	case d.HasContent:
		a.Content = hex.EncodeToString(d.Content[:])
		h := sha256.New()
		h.Write(d.Content[:])
		h.Write(d.Running[:])
		a.Digest = hex.EncodeToString(h.Sum(nil))
	}
	return a, nil
}

// parseDigest decodes a digest that answerOf encoded.
func parseDigest(text string) (d [32]byte) {
	raw, err := hex.DecodeString(text)
	if err == nil && len(raw) == len(d) {
		copy(d[:], raw)
	}
	return d
}
