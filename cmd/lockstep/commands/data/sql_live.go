package data

import (
	"context"
	"errors"
	"fmt"

	"lockstep/router/client"
)

// In the shell, the statements after BEGIN show their results at once. The user takes the place of a transaction
// function. Nothing can repeat their decisions, so a difference ends the transaction.

// beginLive returns nil if the cluster is too old, so that statements can only be queued.
func (s *sqlRunner) beginLive(ctx context.Context) (*client.Tx, error) {
	stop := s.Waiting("waiting for the answer")
	_, err := s.client.Begin(ctx, s.group, "").Execute(ctx, client.Statement{SQL: "select 1"})
	stop()
	if client.HasCode(err, "not_implemented") {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return s.client.Begin(ctx, s.group, ""), nil
}

func (s *sqlRunner) runLive(ctx context.Context, t *sqlTransaction, text string) error {
	statement := withUsedParams(text, s.params)
	stop := s.Waiting("waiting for the answer")
	results, err := t.live.Execute(ctx, statement)
	stop()
	if err != nil {
		t.broken = true
		return liveFailure(err)
	}
	t.statements = append(t.statements, statement)
	s.warn(results[0].Warnings)
	if s.form == "csv" { // standard output has only the rows
		return s.writeResult(s.Out, s.Err, text, results[0])
	}
	return s.writeResult(s.Out, s.Out, text, results[0])
}

func (s *sqlRunner) commitLive(ctx context.Context, tx *client.Tx) error {
	stop := s.Waiting("waiting for the outcome")
	o, err := tx.Commit(ctx)
	stop()
	if isUnknown(err) {
		return &doubtError{err, s.group, tx.ID()}
	}
	if err != nil {
		return liveFailure(err)
	}
	w := s.Out
	if s.form == "csv" {
		w = s.Err
	}
	_, err = fmt.Fprintln(w, "committed at revision", o.Revision)
	return err
}

func liveFailure(err error) error {
	if client.HasCode(err, "results_changed") {
		return errors.New("the transaction can't commit, because a result that it has shown is different now: start it again. " +
			"Another transaction has changed the rows or your rights, or it has shown a time or a random value over a minute ago")
	}
	if p, ok := errors.AsType[*client.Problem](err); ok && len(p.Errors) == 1 {
		p.Detail = p.Errors[0].Detail // without its place in the request
	}
	return err
}
