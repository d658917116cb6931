package router

import "strconv"

// queryResult is the answer to a query or a statement. A handler sends it, and a watch compares it with the client's.
type queryResult struct {
	// document is a JSON object whose first member is the revision. Whoever gets the result returns it to the pool.
	document *buffer
	// contentAt is where the second member begins.
	contentAt int
}

// beginResult returns a result that has only its revision. The caller appends the other members and the closing brace.
func (s *Server) beginResult(revision uint64) queryResult {
	document := s.getBuffer()
	document.b = appendRevisionMember(document.b, revision)
	return queryResult{document: document, contentAt: len(document.b)}
}

// content returns the part that is equal at all revisions with the same result. Clients keep its hash while
// nodes are upgraded.
func (r queryResult) content() []byte { return r.document.b[r.contentAt:] }

// appendRevisionMember opens a JSON object. Another member must follow.
func appendRevisionMember(dst []byte, revision uint64) []byte {
	dst = append(dst, `{"revision":`...)
	dst = strconv.AppendUint(dst, revision, 10)
	return append(dst, ',')
}
