package auth

import (
	"context"
	"crypto/rand"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/upgrade"
)

const ticketKeyBytes = 32

// TicketKey returns the secret with which all nodes seal the tickets of transaction functions. The first function of a
// cluster creates it. Only then is a context needed, which begin returns.
func (au *Authority) TicketKey(begin func() (context.Context, context.CancelFunc)) ([]byte, error) {
	if key := au.Catalog.Current().TicketKey(); key != nil {
		return key, nil
	}
	ctx, cancel := begin()
	defer cancel()
	select {
	case au.signing <- struct{}{}:
		defer func() { <-au.signing }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if key := au.Catalog.Current().TicketKey(); key != nil {
		return key, nil
	}
	_, err := au.Admin.Change(ctx, func(cat *catalog.Catalog) (map[string]any, error) {
		if au.Catalog.ClusterFormat() < engine.FormatTenants {
			return nil, &api.Problem{Code: "not_implemented", Detail: upgrade.Refusal("transaction functions need", engine.FormatTenants)}
		}
		if cat.TicketKey() != nil {
			return nil, nil
		}
		key := make([]byte, ticketKeyBytes)
		_, _ = rand.Read(key) // it never fails
		return addTicketKey(key), nil
	})
	if err != nil {
		return nil, err
	}
	if key := au.Catalog.Current().TicketKey(); key != nil {
		return key, nil
	}
	return nil, &api.Problem{Code: "unavailable", Detail: "this node has not yet read the cluster's key for transaction functions"}
}

// addTicketKey fails with already_exists if another node was first. The key is among those of sessions, which
// expire. It gives no rights, so it is never replaced.
func addTicketKey(key []byte) map[string]any {
	row := map[string]any{"id": "params.id", "key": "fromBase64(params.key)", "expires": "timestamp('9999-01-01T00:00:00Z')"}
	return map[string]any{
		"steps":  []any{map[string]any{"insert": map[string]any{"table": "session_keys", "row": row}}},
		"params": map[string]any{"id": catalog.TicketKeyID, "key": key},
	}
}
