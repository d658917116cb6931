package access

import "lockstep/engine/schema/body"

// Review finds the text that means something else than it shows. stored is the document that the role
// replaces, or empty.
func (r *Role) Review(stored string) *body.Review {
	review := &body.Review{Stored: []byte(stored)}
	review.Document(r.root, "call", "read", "write", "lookups", "files.when")
	return review
}
