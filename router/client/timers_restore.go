package client

import (
	"context"
	"net/http"
	"net/url"
)

// StoredCall is a delayed call that PutCall can restore in another group.
type StoredCall struct {
	DelayedCall
	// Stored has the procedure, params, time, retries and sender. Equal calls have equal bytes.
	// It is empty for a row that a schedule has set aside.
	Stored []byte `json:"stored"`
}

// StoredCall is like Call, but includes the stored form. It needs an admin and format 9.
func (t *Timers) StoredCall(ctx context.Context, id string) (c StoredCall, err error) {
	c.Raw, err = t.get(ctx, url.Values{"stored": {"true"}}, &c, "later", id)
	return c, err
}

// PutCallOptions say what PutCall stores, and under which conditions.
type PutCallOptions struct {
	// Stored and Revision are those of a StoredCall. Without Stored, the call that Replaces names is only removed.
	Stored   []byte `json:"stored,omitempty"`
	Revision uint64 `json:"revision,omitempty"`
	// Replaces is the revision of the call that must have the id now; 0: there must be none. Otherwise the error is conflict.
	Replaces uint64 `json:"replaces,omitempty"`
	// Overdue accepts a call whose time has come, and which is made at once. Otherwise the error is overdue.
	Overdue bool `json:"overdue,omitempty"`
	// Key is the id of the transaction. Empty means a new one.
	Key string `json:"-"`
}

// PutCall restores a delayed call, which runs with the rights of its original sender. It needs an admin and format 9.
func (t *Timers) PutCall(ctx context.Context, id string, o PutCallOptions) error {
	body, err := Marshal(o)
	if err != nil {
		return err
	}
	r := identifiedCall(http.MethodPut, groupPath(t.group, "later", id), o.Key)
	r.group, r.body, r.contentType = t.group, body, typeJSON
	_, err = t.client.topicCall(ctx, r, nil)
	return err
}
