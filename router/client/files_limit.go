package client

import (
	"cmp"
	"encoding/json"
	"errors"
)

// filePieceBytes is the size of the pieces that nodes store.
const filePieceBytes = 256 << 10

// fit keeps further requests within the caller's limit, in whole pieces if possible.
func (u *upload) fit(limit int) {
	if limit > filePieceBytes {
		limit -= limit % filePieceBytes
	}
	if limit > 0 {
		u.most = min(u.most, limit)
	}
}

// shrinks reports whether the caller's or a proxy's limit has refused a body, and a shorter one may pass.
func (u *upload) shrinks(err error, sent int) bool {
	if OverProxyLimit(err) && sent > leastProxyBytes {
		u.fit(sent / 2)
		return true
	}
	var said struct {
		Limit    string `json:"limit"`
		MaxBytes int    `json:"max_bytes"`
	}
	p, ok := errors.AsType[*Problem](err)
	if !ok || p.Code != "too_large" || json.Unmarshal(p.Raw, &said) != nil || said.Limit != "max_bytes" {
		return false
	}
	limit := cmp.Or(said.MaxBytes, sent/2) // older nodes don't name it
	if limit <= 0 || limit >= sent {
		return false
	}
	u.fit(limit)
	return true
}
