package join

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"time"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/replica"
)

const (
	// tokenBytes is the number of random bytes in a join token, enough to rule out guessing.
	tokenBytes = 24
	// maxTokens limits the join tokens, which every node keeps in memory.
	maxTokens = 100
)

// DecideToken lets the founding node decide, once, whether joining needs a token. It does if that
// node was started with one.
func (jn *Joiner) DecideToken(ctx context.Context, sys *replica.Replica) error {
	jn.Catalog.Refresh()
	cat := jn.Catalog.Current()
	if !jn.Dir.Identity.First || cat.TokenDecided || cat.Version < catalog.LifecycleVersion {
		return nil
	}
	if jn.Self.Config.JoinToken == "" {
		return jn.Catalog.Apply(ctx, sys, catalog.Call("require_token", map[string]any{"required": 0}))
	}
	id, hash := catalog.HashToken(jn.Self.Config.JoinToken)
	return jn.Catalog.Apply(ctx, sys, catalog.Call("add_token", map[string]any{"id": id, "hash": hash, "expires": 0}))
}

// Tokens lists the join tokens without their secrets.
func (jn *Joiner) Tokens() api.TokenList {
	cat := jn.Catalog.Current()
	list := api.TokenList{Required: cat.TokenRequired, Tokens: []api.TokenStatus{}}
	for i := range cat.Tokens {
		t := &cat.Tokens[i]
		s := api.TokenStatus{ID: t.ID, Made: t.Created}
		if t.Expires != 0 {
			at := time.UnixMilli(t.Expires).UTC()
			s.Expires, s.Expired = &at, t.Expired(jn.Self.Clock.Now())
		}
		list.Tokens = append(list.Tokens, s)
	}
	return list
}

// CreateToken creates a join token. Only its hash is stored, so it is shown only once.
func (jn *Joiner) CreateToken(ctx context.Context, ttl time.Duration) (api.Token, error) {
	var raw [tokenBytes]byte
	_, _ = rand.Read(raw[:]) // never fails: crypto/rand ends the process instead
	token := hex.EncodeToString(raw[:])
	id, hash := catalog.HashToken(token)
	expires := int64(0)
	t := api.Token{Token: token}
	t.ID, t.Made = id, jn.Self.Clock.Now().UTC()
	if ttl > 0 {
		at := t.Made.Add(ttl)
		expires, t.Expires = at.UnixMilli(), &at
	}
	_, err := jn.Admin.Change(ctx, func(cat *catalog.Catalog) (map[string]any, error) {
		if len(cat.Tokens) >= maxTokens {
			return nil, &api.Problem{Code: "invalid", Detail: fmt.Sprintf("the limit of %d join tokens is reached: delete one with lockstep node token delete ID", maxTokens)}
		}
		return catalog.Call("add_token", map[string]any{"id": id, "hash": hash, "expires": expires}), nil
	})
	return t, err
}

// DeleteToken revokes a join token. Nodes that joined with it stay.
func (jn *Joiner) DeleteToken(ctx context.Context, id string) error {
	_, err := jn.Admin.Change(ctx, func(cat *catalog.Catalog) (map[string]any, error) {
		for i := range cat.Tokens {
			if cat.Tokens[i].ID == id {
				return catalog.Call("delete_token", map[string]any{"id": id}), nil
			}
		}
		return nil, &api.Problem{Code: "not_found", Detail: "there is no join token " + id}
	})
	return err
}

// RequireToken sets whether nodes need a token to join.
func (jn *Joiner) RequireToken(ctx context.Context, required bool) error {
	_, err := jn.Admin.Change(ctx, func(cat *catalog.Catalog) (map[string]any, error) {
		if cat.TokenDecided && cat.TokenRequired == required {
			return nil, nil
		}
		value := 0
		if required {
			value = 1
		}
		return catalog.Call("require_token", map[string]any{"required": value}), nil
	})
	return err
}
