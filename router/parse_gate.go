package router

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"lockstep/router/api"
	"lockstep/router/callers"
)

// A parsed document takes up to a hundred times the memory of its text. So a request pays for parsing before
// it begins: its caller gets the cost, and it waits for its share of the memory within its deadline.

const (
	// defaultParseBytes is for a server that doesn't know its node's memory.
	defaultParseBytes = 64 << 20
	// freeDocumentBytes spares the usual requests even the estimate.
	freeDocumentBytes = 4 << 10
	// bytesPerMark and costPerMark are for each mark of a document. They are measured on lists of digits in SQL and YAML, which need most.
	bytesPerMark = 300
	costPerMark  = 10
	// ungatedBytes is the estimate up to which a document never waits behind large ones.
	ungatedBytes = 1 << 20
	// longestParse frees the share of a request that has long gone on to wait for something else, such as a schema change.
	longestParse = 5 * time.Second
)

// parseGate limits the memory of the documents that are being parsed and compiled.
type parseGate struct {
	bytes int64
	free  *semaphore.Weighted
}

func newParseGate(bytes int) *parseGate {
	return &parseGate{bytes: int64(bytes), free: semaphore.NewWeighted(int64(bytes))}
}

// parseShare is a document's part of a parseGate. It is nil if the document needs none.
type parseShare struct {
	free  func() // only its first call has an effect
	timer *time.Timer
}

// release lets the next document in. A request calls it before it waits for the log or for another node.
func (s *parseShare) release() {
	if s != nil {
		s.timer.Stop()
		s.free()
	}
}

// countMarks counts the ASCII characters that may end a value or a token, in JSON, YAML, CEL or SQL.
func countMarks(document []byte) (marks int64) {
	for _, c := range document {
		isLetter := 'a' <= c|0x20 && c|0x20 <= 'z' || c == '_' || c >= 0x80
		isDigit := '0' <= c && c <= '9'
		if !isLetter && !isDigit && c != '"' {
			marks++
		}
	}
	return marks
}

// admitDocument charges a document to its caller, and waits until there is memory to parse it. One that needs
// more than there is waits until it is alone.
func (s *Server) admitDocument(caller *callers.Token, document []byte, deadline time.Time) (*parseShare, *api.Problem) {
	if len(document) <= freeDocumentBytes {
		return nil, nil
	}
	marks := countMarks(document)
	s.Spent(caller, uint64(marks*costPerMark))
	if marks*bytesPerMark <= ungatedBytes {
		return nil, nil
	}
	gate := s.parsing
	bytes := min(marks*bytesPerMark, gate.bytes)
	ctx, cancel := context.WithDeadline(s.ctx, deadline)
	defer cancel()
	if gate.free.Acquire(ctx, bytes) != nil {
		return nil, &api.Problem{Code: "overloaded", Detail: "this node had no memory to read the document before the deadline, " +
			"because it was reading other large ones: " +
			"send it again, send smaller ones, or try another node"}
	}
	free := sync.OnceFunc(func() { gate.free.Release(bytes) })
	return &parseShare{free: free, timer: time.AfterFunc(longestParse, free)}, nil
}
