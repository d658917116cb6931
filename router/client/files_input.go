package client

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"hash"
	"io"
	"time"
)

const (
	// filePartBytes limits the content in one request, which stays in memory until the group has it.
	// The buffer begins with firstPartBytes, because most files are small.
	filePartBytes  = 8 << 20
	firstPartBytes = 32 << 10
	// filePartTime ends a part of slow content early, because an upload expires without data.
	filePartTime = time.Minute
	// maxRewinds limits how often an upload begins again because the group has lost it.
	maxRewinds = 3
)

// fileInput reads the content of an upload in parts, and hashes it.
type fileInput struct {
	source  io.Reader
	reader  *bufio.Reader
	sum     hash.Hash // of the content up to the end of data
	rewinds int

	data   []byte
	offset int64 // of data
	last   bool  // nothing follows data
}

func newFileInput(source io.Reader) *fileInput {
	return &fileInput{source: source, reader: bufio.NewReader(source), sum: sha256.New()}
}

func (in *fileInput) end() int64   { return in.offset + int64(len(in.data)) }
func (in *fileInput) hash() string { return hex.EncodeToString(in.sum.Sum(nil)) }

// next replaces the part with the next one. After an error, the input must not be used any more.
func (in *fileInput) next(ctx context.Context) error {
	done := make(chan error, 1)
	go func() { done <- in.fill(ctx) }() // a pipe may block for longer than ctx lasts
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (in *fileInput) fill(ctx context.Context) (err error) {
	in.offset, in.data = in.end(), in.data[:0]
	for began := time.Now(); err == nil && len(in.data) < filePartBytes && (len(in.data) == 0 || time.Since(began) < filePartTime); {
		if err = ctx.Err(); err != nil {
			return err
		}
		if len(in.data) == cap(in.data) {
			in.data = append(make([]byte, 0, min(max(4*len(in.data), firstPartBytes), filePartBytes)), in.data...)
		}
		var n int
		n, err = in.reader.Read(in.data[len(in.data):cap(in.data)])
		in.data = in.data[:len(in.data)+n]
	}
	if err == nil {
		_, err = in.reader.Peek(1) // the last part must be known as such
	}
	in.sum.Write(in.data)
	if in.last = err == io.EOF; in.last {
		return nil
	}
	return sound(err)
}

// rewind returns to the beginning of the content, if that is possible.
func (in *fileInput) rewind() bool {
	seeker, ok := in.source.(io.Seeker)
	if !ok || in.rewinds == maxRewinds {
		return false
	}
	if _, err := seeker.Seek(-in.end()-int64(in.reader.Buffered()), io.SeekCurrent); err != nil {
		return false
	}
	in.reader.Reset(in.source)
	in.sum.Reset()
	in.data, in.offset, in.last, in.rewinds = in.data[:0], 0, false, in.rewinds+1
	return true
}
