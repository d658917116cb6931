package router

import "strconv"

// Header names in canonical form.
var (
	headerRevision  = []byte("Lockstep-Revision")
	headerLag       = []byte("Lockstep-Lag")
	headerMajority  = []byte("Lockstep-Majority")
	headerPrimary   = []byte("Lockstep-Primary")
	headerKeyWindow = []byte("Lockstep-Key-Window")

	headerCacheControl = []byte("Cache-Control")
	noStore            = []byte("no-store")

	typeJSON    = []byte("application/json")
	typeProblem = []byte("application/problem+json")
	typeLines   = []byte("application/x-ndjson")
	typeYAML    = []byte("application/yaml")

	typeRecording = []byte("application/vnd.lockstep.recording")
)

// complete adds the headers that every response has. Responses are not cacheable unless the handler
// says so.
func (s *Server) complete(rq *Request) {
	h := &rq.HTTP.Response.Header
	if len(h.PeekCanonical(headerCacheControl)) == 0 {
		h.SetCanonical(headerCacheControl, noStore)
	}
	s.setCORSHeaders(rq)
}

// Stamp sets the revision that a response reflects.
func (rq *Request) Stamp(revision uint64) {
	var b [20]byte
	rq.HTTP.Response.Header.SetCanonical(headerRevision, strconv.AppendUint(b[:0], revision, 10))
}

// stampLag sets the local replica's position on every response of a group. stamp may replace the
// revision later.
func (s *Server) stampLag(rq *Request, f *localGroup) {
	var b [20]byte
	h := &rq.HTTP.Response.Header
	_, revision := f.Applied()
	h.SetCanonical(headerRevision, strconv.AppendUint(b[:0], revision, 10))
	h.SetCanonical(headerLag, strconv.AppendUint(b[:0], f.Lag(), 10))
	if !f.HasPrimary() {
		h.SetCanonical(headerMajority, noMajority)
	}
}

var noMajority = []byte("none")

// stampPrimary tells the client where its next transaction would save a hop.
func (s *Server) stampPrimary(rq *Request, f *localGroup) {
	if address := f.PrimaryAddress(); address != "" {
		rq.HTTP.Response.Header.SetCanonical(headerPrimary, []byte(address))
	}
}
