package client

import (
	"context"
	"encoding/json"
	"net/http"
	"time"
)

// RecoveryPlan has what is left of a group that lost its majority, and what may be lost if it is
// rebuilt from one of its copies.
type RecoveryPlan struct {
	Group     string          `json:"group"`
	Token     string          `json:"token"` // identifies the plan for Recover
	Node      string          `json:"node"`  // the node whose copy would be used
	Revision  uint64          `json:"revision"`
	Unapplied uint64          `json:"unapplied"` // entries in that copy's log that it has not applied
	Copies    []SurvivingCopy `json:"copies"`
	MayBeLost []LostRevisions `json:"may_be_lost"`
	Warnings  []string        `json:"warnings"`
	// MayReviveAccess means that the recovery needs RecoverOptions.ReviveAccess.
	MayReviveAccess bool `json:"may_revive_access"`
	// TakesChoices is false at a node before version 0.2.0. That refuses all RecoverOptions but By, pauses nothing, and moves no sequence.
	TakesChoices bool `json:"takes_choices"`

	Raw json.RawMessage `json:"-"`
}

// SurvivingCopy is a copy of such a group.
type SurvivingCopy struct {
	Node      string     `json:"node"`
	Status    string     `json:"status"` // available, unavailable, diverged, replaced, or none: no data
	Kind      string     `json:"kind"`
	Revision  uint64     `json:"revision"`
	LastTerm  uint64     `json:"last_term"`
	LastIndex uint64     `json:"last_index"`
	LastHeard *time.Time `json:"last_heard"`
}

// LostRevisions are revisions that only an unreachable copy had.
type LostRevisions struct {
	Node string `json:"node"`
	From uint64 `json:"from"`
	To   uint64 `json:"to"`
}

// planWait limits asking for a plan. Obstacles don't disappear by waiting.
const planWait = 5 * time.Second

// RecoveryPlan returns what is left of a group that lost its majority. It changes nothing.
func (c *Client) RecoveryPlan(ctx context.Context, group string) (*RecoveryPlan, error) {
	ctx, cancel := context.WithTimeout(ctx, planWait)
	defer cancel()
	a, err := c.do(ctx, &call{method: http.MethodGet, path: groupPath(group, "recover"), long: true})
	if err != nil {
		return nil, err
	}
	p := &RecoveryPlan{Raw: a.body}
	return p, a.decode(p)
}

// Recover rebuilds a group according to the plan with that token, and waits until the group accepts
// updates. by is the name of the person who decided. It can be called again to continue waiting.
func (c *Client) Recover(ctx context.Context, group, token, by string) (json.RawMessage, error) {
	return c.RecoverWith(ctx, group, token, RecoverOptions{By: by})
}

// RecoverOptions are the choices in a recovery or a site's failover. The zero value repeats nothing that was lost.
type RecoverOptions struct {
	// By is the name of the person who decided.
	By string `json:"by"`
	// Resume leaves schedules, delayed calls and push consumers running.
	Resume bool `json:"resume,omitempty"`
	// KeepSequences keeps the sequences from jumping, so they may issue a number twice.
	KeepSequences bool `json:"keep_sequences,omitempty"`
	// ReviveAccess confirms that revoked tokens may work again, if the plan says so.
	ReviveAccess bool `json:"revive_access,omitempty"`
}

type recoveryOrder struct {
	Token string `json:"token"`
	RecoverOptions
}

// RecoverWith is Recover with further choices.
func (c *Client) RecoverWith(ctx context.Context, group, token string, o RecoverOptions) (json.RawMessage, error) {
	return c.administer(ctx, http.MethodPost, groupPath(group, "recover"), nil, recoveryOrder{token, o})
}
