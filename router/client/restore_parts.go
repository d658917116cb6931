package client

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"

	"lockstep/txlog/sleep"
)

const (
	// keptRecordingBytes of a recording stay in memory, to be sent again in parts. Proxies usually
	// take between 1 and 100 MB.
	keptRecordingBytes = 128 << 20
	// restorePartBytes is what nginx takes by default.
	restorePartBytes = 1 << 20
	// restorePartTime limits one attempt. A node holds a part for at most 20 s.
	restorePartTime = 2 * time.Minute
)

// keptStart keeps what is written to it, unless that becomes too much.
type keptStart struct {
	pieces net.Buffers
	size   int64
}

func (k *keptStart) Write(p []byte) (int, error) {
	if k.size += int64(len(p)); k.size > keptRecordingBytes {
		k.pieces = nil
	} else {
		k.pieces = append(k.pieces, bytes.Clone(p))
	}
	return len(p), nil
}

// sendRecording sends a recording in one request, or in parts if a proxy refuses that.
func (c *Client) sendRecording(ctx context.Context, server string, r *call, recording io.Reader) (json.RawMessage, error) {
	if recording == nil {
		return c.upload(ctx, server, r, nil)
	}
	kept := &keptStart{}
	body := &countedBody{from: io.TeeReader(recording, kept), moved: func(int64) {}}
	doc, refusal := c.upload(ctx, server, r, body)
	if !OverProxyLimit(refusal) {
		return doc, refusal
	}
	if _ = body.Close(); kept.pieces == nil && kept.size > 0 {
		return nil, refusal
	}
	doc, err := c.sendParts(ctx, server, r, io.MultiReader(&kept.pieces, soundReader{recording}))
	// The first release takes the first part for the whole recording. Later ones refuse its parameters.
	cut := HasCode(err, "invalid") && strings.Contains(err.Error(), "it was cut")
	unknown := HasCode(err, "malformed") && strings.Contains(err.Error(), "is not a parameter")
	if cut && r.query.Get("offset") == "0" || unknown {
		return nil, fmt.Errorf("%w; a node of an earlier version takes no parts", refusal)
	}
	return doc, err
}

// sendParts ends with an empty part, whose answer is the result.
func (c *Client) sendParts(ctx context.Context, server string, r *call, recording io.Reader) (json.RawMessage, error) {
	in := bufio.NewReaderSize(recording, restorePartBytes)
	r.query.Set("upload", NewID())
	r.contentType = typeRecording
	for offset, most := 0, restorePartBytes; ; {
		part, err := in.Peek(most)
		if err != nil && err != io.EOF {
			return nil, fmt.Errorf("client: reading the recording: %w", err)
		}
		r.body = bytes.Clone(part) // net/http may still read it after a refusal
		r.query.Set("offset", strconv.Itoa(offset))
		switch doc, err := c.sendPart(ctx, server, r); {
		case (OverProxyLimit(err) || HasCode(err, "too_large")) && len(part) > leastProxyBytes:
			most = len(part) / 2
		case err != nil || len(doc) > 0:
			return doc, err
		case len(part) == 0:
			return nil, &Problem{Code: codeUnexpected, Outcome: Unknown, Server: server, Detail: "the answer to the recording's last part is empty"}
		default:
			_, _ = in.Discard(len(part)) // they are in the buffer
			offset += len(part)
		}
	}
}

// sendPart repeats a part until the proxy has brought it to the node that runs the restore.
func (c *Client) sendPart(ctx context.Context, server string, r *call) (json.RawMessage, error) {
	var t tries
	for heard := time.Now(); ; t.attempts++ {
		attempt, cancel := context.WithTimeout(ctx, restorePartTime)
		doc, err := c.upload(attempt, server, r, nil)
		cancel()
		if err == nil || !c.mayRepeat(ctx, &t, r, err) {
			return doc, err
		}
		if HasCode(err, "change_in_progress") {
			heard = time.Now()
		}
		if time.Since(heard) > c.cfg.Timeout || !sleep.For(ctx, min(time.Duration(t.attempts)*firstPause, longestPause)) {
			// Only a Problem keeps Restore from sending the rest of the recording to the next server.
			return nil, &Problem{Code: "unavailable", Outcome: Unknown, Server: server, Detail: "the restore broke off; lockstep group list shows whether the group exists: " + err.Error()}
		}
	}
}
