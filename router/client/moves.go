package client

import (
	"context"
	"encoding/json"
	"net/http"
)

// Move is a copy of a group that goes to another node, or waits to.
type Move struct {
	Group  string `json:"group"`
	From   string `json:"from"`
	To     string `json:"to,omitempty"` // empty if no node can take the copy
	Cause  string `json:"cause"`        // heal, balance or operator
	Reason string `json:"reason"`
	Status string `json:"status"`           // running, next, waiting or blocked
	Detail string `json:"detail,omitempty"` // why it waits
	Do     string `json:"do,omitempty"`     // the remedy if it is blocked
	Rests  bool   `json:"rests,omitempty"`  // balancing waits because of the group's earlier moves
}

// MovesQuestion says what ExplainMoves supposes.
type MovesQuestion struct {
	// As replaces the setting moves of Group, or of all groups.
	As    string `json:"as,omitempty"`
	Group string `json:"group,omitempty"`
	// Policy is a document that is taken for applied.
	Policy json.RawMessage `json:"policy,omitempty"`
}

// Moves returns the copies that move to other nodes, or wait to, as the JSON of GET /v1/moves.
func (c *Client) Moves(ctx context.Context) (json.RawMessage, error) {
	return c.doBody(ctx, &call{method: http.MethodGet, path: "/v1/moves"})
}

// ExplainMoves is like Moves, as if a setting or a policy were different. It changes nothing.
func (c *Client) ExplainMoves(ctx context.Context, q MovesQuestion) (json.RawMessage, error) {
	body, err := Marshal(q)
	if err != nil {
		return nil, err
	}
	return c.doBody(ctx, &call{method: http.MethodPost, path: "/v1/moves/explain", body: body, contentType: typeJSON})
}

// PauseMoves stops automatic moves from beginning, or lets them begin again. Those that run finish.
// It answers like Moves.
func (c *Client) PauseMoves(ctx context.Context, paused bool) (json.RawMessage, error) {
	body, err := Marshal(map[string]bool{"paused": paused})
	if err != nil {
		return nil, err
	}
	return c.doBody(ctx, &call{method: http.MethodPut, path: "/v1/moves/pause", body: body, contentType: typeJSON, write: true})
}
