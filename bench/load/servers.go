package load

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/bench/cluster"
	"lockstep/router/client"
)

const (
	// attemptTime is the timeout that a node is given for one attempt. A failover takes well under
	// a second, so a node that needs longer is stopped or cut off, and the client tries the next
	// one.
	attemptTime = 5 * time.Second
	// attemptGrace is how much longer the client waits, so that it receives the node's answer about
	// the timeout.
	attemptGrace = 500 * time.Millisecond
	// dialTime limits connecting. Usually all nodes run on one machine.
	dialTime = time.Second
	// maxAnswerBytes is the largest answer that is read. A batch's answer has about 200 bytes for
	// each transaction, a page of rows less than 300 for each row.
	maxAnswerBytes = 16 << 20
)

// servers are the nodes that receive the requests.
type servers struct {
	hosts []*fasthttp.HostClient // for single transactions
	lines []*fasthttp.HostClient // for batches, whose answers are streamed
	name  string                 // of the group
	group string                 // address of the group
	url   string                 // address of its transactions
	sql   string                 // address of its SQL transactions

	authorization string // value of the Authorization header; empty: no authentication
}

// newServers prepares clients with up to the given number of connections to each node.
func newServers(addresses []string, group string, connections int) (*servers, error) {
	s := &servers{name: group}
	for _, address := range addresses {
		base, err := client.BaseURL(address)
		if err != nil {
			return nil, err
		}
		u, err := url.Parse(base)
		if err != nil {
			return nil, fmt.Errorf("reading the server %q: %w", address, err)
		}
		s.group = base + "/v1/groups/" + url.PathEscape(group)
		s.url, s.sql = s.group+"/transactions", s.group+"/execute"
		host := u.Host
		if u.Port() == "" {
			host = net.JoinHostPort(u.Hostname(), map[bool]string{true: "443", false: "80"}[u.Scheme == "https"])
		}
		s.hosts = append(s.hosts, newHost(host, u.Scheme == "https", connections, false))
		s.lines = append(s.lines, newHost(host, u.Scheme == "https", connections, true))
	}
	if len(s.hosts) == 0 {
		return nil, errors.New("no server given")
	}
	return s, nil
}

func newHost(address string, secure bool, connections int, streamed bool) *fasthttp.HostClient {
	return &fasthttp.HostClient{
		Addr: address, IsTLS: secure, Name: "lockstep-bench",
		MaxConns: connections, MaxIdleConnDuration: time.Hour,
		MaxIdemponentCallAttempts: 1, // bench does all retries itself, to count them
		MaxResponseBodySize:       maxAnswerBytes,
		StreamResponseBody:        streamed,
		NoDefaultUserAgentHeader:  true,
		DialTimeout: func(addr string, timeout time.Duration) (net.Conn, error) {
			return net.DialTimeout("tcp", addr, dialTime)
		},
	}
}

// close closes idle connections.
func (s *servers) close() {
	for i := range s.hosts {
		s.hosts[i].CloseIdleConnections()
		s.lines[i].CloseIdleConnections()
	}
}

// exchange contains one worker's buffers for requests and answers.
type exchange struct {
	req  fasthttp.Request
	resp fasthttp.Response
	read *bufio.Reader
	id   []byte
	path []byte // of a read
	sent time.Time
	sql  bool // the document has statements
}

// prepare fills in the header of a request.
func (x *exchange) prepare(s *servers, contentType string) {
	x.req.Reset()
	x.resp.Reset()
	x.req.Header.SetMethod(fasthttp.MethodPost)
	if x.sql {
		x.req.SetRequestURI(s.sql)
	} else {
		x.req.SetRequestURI(s.url)
	}
	x.req.Header.SetContentType(contentType)
	if s.authorization != "" {
		x.req.Header.Set(fasthttp.HeaderAuthorization, s.authorization)
	}
	x.req.Header.Set("Request-Timeout", strconv.FormatFloat(attemptTime.Seconds(), 'f', -1, 64))
	x.sent = time.Now()
}

// one sends a transaction to a node. An error means that there was no answer. sent reports whether
// the node may have received the document.
func (x *exchange) one(s *servers, node int, doc, id []byte) (r reply, sent bool, err error) {
	x.prepare(s, "application/json")
	x.req.SetBodyRaw(doc)
	if err := s.hosts[node].DoDeadline(&x.req, &x.resp, time.Now().Add(attemptTime+attemptGrace)); err != nil {
		return reply{}, !neverSent(err), fmt.Errorf("%s: %w", s.hosts[node].Addr, err)
	}
	if r, err = readReply(x.resp.Body(), id); err != nil {
		return reply{}, true, &fatalError{err.Error()}
	}
	return r, true, nil
}

// many sends transactions, one per line, to a node, and calls answered for each answer as it
// arrives. An error means that answers are missing.
func (x *exchange) many(s *servers, node int, body []byte, answered func(i int, line []byte) error) (sent bool, err error) {
	x.prepare(s, "application/x-ndjson")
	x.req.SetBodyRaw(body)
	if err := s.lines[node].DoDeadline(&x.req, &x.resp, time.Now().Add(attemptTime+attemptGrace)); err != nil {
		return !neverSent(err), fmt.Errorf("%s: %w", s.lines[node].Addr, err)
	}
	err = x.lines(answered)
	if err != nil {
		x.resp.SetConnectionClose() // don't read the rest of the answer
	}
	if failed := x.resp.CloseBodyStream(); err == nil && failed != nil {
		err = failed
	}
	if err != nil {
		err = fmt.Errorf("%s: %w", s.lines[node].Addr, err)
	}
	return true, err
}

// lines reads answers until the end.
func (x *exchange) lines(answered func(i int, line []byte) error) error {
	stream := x.resp.BodyStream()
	if stream == nil {
		stream = strings.NewReader(string(x.resp.Body()))
	}
	if x.read == nil {
		x.read = bufio.NewReaderSize(nil, 64<<10)
	}
	x.read.Reset(stream)
	if status := x.resp.StatusCode(); status != fasthttp.StatusOK {
		return refusedStream(status, x.read, answered)
	}
	for i := 0; ; i++ {
		line, err := x.read.ReadSlice('\n')
		if err != nil {
			return endOfLines(line, err)
		}
		if err := answered(i, line[:len(line)-1]); err != nil {
			return err
		}
	}
}

// refusedStream handles a batch that was rejected as a whole: none of it was executed, and the
// node's answer applies to each line.
func refusedStream(status int, body *bufio.Reader, answered func(i int, line []byte) error) error {
	doc, err := body.ReadBytes('\n')
	if len(doc) == 0 {
		return fmt.Errorf("status %d without a document: %w", status, err)
	}
	return answered(wholeRequest, doc)
}

// wholeRequest is the index that stands for every line of a batch.
const wholeRequest = -1

// endOfLines returns nil if the answers ended regularly, and an error if the connection broke.
func endOfLines(rest []byte, err error) error {
	switch {
	case err == io.EOF && len(rest) == 0:
		return nil
	case err == io.EOF:
		return io.ErrUnexpectedEOF
	}
	return fmt.Errorf("reading answers: %w", err)
}

// neverSent reports whether an error occurred before any byte of the request was sent.
func neverSent(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && op.Op == "dial" ||
		errors.Is(err, fasthttp.ErrDialTimeout) || errors.Is(err, fasthttp.ErrNoFreeConns)
}

// These are the Go client's values: a primary that fails or is slower than shortcutPatience gets no
// transactions directly for shortcutPause.
const (
	shortcutPatience = 200 * time.Millisecond
	shortcutPause    = 5 * time.Second
)

// shortcut sends a worker's single transactions to the group's primary, as the Go client does. Reads
// and batches stay on the worker's own node. Runs with faults don't use it, so that every node has
// clients when it fails.
type shortcut struct {
	on      bool
	known   bool
	primary int
	resume  time.Time // end of the pause after a failure
}

// or returns the primary if it is known, and otherwise the usual node.
func (s *shortcut) or(usual int) int {
	if s.known {
		return s.primary
	}
	return usual
}

// learn reads the result of an attempt.
func (s *shortcut) learn(all *servers, x *exchange, definite bool) {
	if !s.on || x.sent.Before(s.resume) {
		return
	}
	if !definite || time.Since(x.sent) > shortcutPatience {
		s.known, s.resume = false, time.Now().Add(shortcutPause)
		return
	}
	address := x.resp.Header.Peek("Lockstep-Primary")
	for i, host := range all.hosts {
		if host.Addr == string(address) {
			s.known, s.primary = true, i
		}
	}
}

// connect prepares connections to all nodes for a group.
func connect(c *cluster.Cluster, group string, connections int) (*servers, error) {
	s, err := newServers(c.Servers(), group, connections)
	if err != nil {
		return nil, err
	}
	config, authorization := c.Credentials()
	s.authorization = authorization
	for i := range s.hosts {
		s.hosts[i].TLSConfig, s.lines[i].TLSConfig = config, config
	}
	return s, nil
}
