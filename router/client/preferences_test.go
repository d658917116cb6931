package client_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"testing"

	"lockstep/router/client"
)

var selectOne = client.Statement{SQL: "select 1"}

// preferencesOf returns the lines of the header Prefer in a call's request.
func preferencesOf(t *testing.T, cfg client.Config, call func(*client.Client)) []string {
	sent := make(chan []string, 1)
	n := newNode(t, func(_ int, w http.ResponseWriter, r *http.Request) {
		sent <- r.Header.Values("Prefer")
		w.WriteHeader(http.StatusNotFound)
		fmt.Fprint(w, `{"code":"unknown_group","status":404,"outcome":"not_applied"}`)
	})
	call(newClient(t, cfg, n.URL))
	return <-sent
}

func TestEveryCallWithSQLAsksForTypedExpressions(t *testing.T) {
	ctx, statements := t.Context(), []client.Statement{selectOne}
	own := func(_ context.Context, h http.Header) { h["Prefer"] = []string{"a", "b"} }
	for name, call := range map[string]func(*client.Client){
		"SQL":       func(c *client.Client) { c.SQL(ctx, "g", selectOne, client.SQLOptions{}) },
		"StreamSQL": func(c *client.Client) { c.StreamSQL(ctx, "g", selectOne, client.SQLOptions{}) },
		"Execute":   func(c *client.Client) { c.Execute(ctx, "g", statements, "") },
		"DryRunSQL": func(c *client.Client) { c.DryRunSQL(ctx, "g", statements, "") },
		"Begin":     func(c *client.Client) { c.Begin(ctx, "g", "").Execute(ctx, selectOne) },
		"WatchSQL": func(c *client.Client) {
			for range c.WatchSQL(ctx, "g", selectOne, client.WatchOptions{}) {
				break
			}
		},
	} {
		for _, c := range []struct {
			cfg  client.Config
			want []string
		}{
			{client.Config{}, nil},
			{client.Config{TypedExpressions: true}, []string{"expressions=typed"}},
			{client.Config{TypedExpressions: true, AddHeaders: own}, []string{"a, b, expressions=typed"}},
		} {
			if got := preferencesOf(t, c.cfg, call); !slices.Equal(got, c.want) {
				t.Errorf("%s prefers %q, want %q", name, got, c.want)
			}
		}
	}
}

func TestTypedExpressionsCombineWithSchemaOrder(t *testing.T) {
	got := preferencesOf(t, client.Config{TypedExpressions: true}, func(c *client.Client) {
		c.SQL(t.Context(), "g", selectOne, client.SQLOptions{SchemaOrder: true})
	})
	if !slices.Equal(got, []string{"order=written, expressions=typed"}) {
		t.Errorf("it prefers %q", got)
	}
}
