package main

import (
	"context"

	"generators/generated/api"
)

type object = map[string]any

// useAPI calls the client of /openapi.yaml.
func useAPI(ctx context.Context) {
	c := must(api.NewClientWithResponses(server, api.WithRequestEditorFn(authorize)))
	transactions(ctx, c)
	query(ctx, c)
	rows(ctx, c)
	refusals(ctx, c)
	description := must(c.GetDescriptionWithResponse(ctx))
	given(description.YAML200, description.Body)
}

func transactions(ctx context.Context, c *api.ClientWithResponses) {
	open := api.Transaction{Id: new("open/alice"), Procedure: new("open"), Params: &object{"id": "alice", "owner": "Alice", "balance": 100}}
	rs := must(c.TransactWithResponse(ctx, group, nil, open))
	first := given(rs.JSON200, rs.Body)
	expect(first.Status, api.OutcomeStatusCommitted)
	expect[*int64](rs.Headers200.LockstepRevision, first.Revision)
	rs = must(c.TransactWithResponse(ctx, group, nil, open))
	expect(given(rs.JSON200, rs.Body), first)
	recorded := must(c.GetOutcomeWithResponse(ctx, group, *open.Id))
	expect(given(recorded.JSON200, recorded.Body), first)

	batch := api.ImportBatch{Table: "accounts", Rows: &[]any{object{"id": "bob", "owner": "Bob", "balance": 1<<53 + 1}}}
	rs = must(c.TransactWithResponse(ctx, group, nil, api.Transaction{Import: &batch}))
	expect(given(rs.JSON200, rs.Body).Status, api.OutcomeStatusCommitted)
}

func query(ctx context.Context, c *api.ClientWithResponses) {
	rs := must(c.QueryWithResponse(ctx, group, nil, api.QueryDocument{
		Steps:  &[]object{{"get": object{"table": "accounts", "key": []string{"params.id"}, "as": "account"}}},
		Params: &object{"id": "bob", "less": "1"},
		Types:  &api.ParamTypes{"less": "int"},
		Return: "account.balance - params.less",
	}))
	expect(given(rs.JSON200, rs.Body).Result, "9007199254740992")
}

func rows(ctx context.Context, c *api.ClientWithResponses) {
	var owners []any
	for params := (api.GetRowsParams{Limit: new(int64(1))}); ; {
		rs := must(c.GetRowsWithResponse(ctx, group, "accounts", &params))
		page := must(given(rs.JSON200, rs.Body).AsPage())
		for _, row := range page.Rows {
			owners = append(owners, row.AdditionalProperties["owner"])
		}
		if params.After = page.Next; page.Next == nil {
			break
		}
	}
	expect(owners, []any{"Alice", "Bob"})
	rs := must(c.GetRowsWithResponse(ctx, group, "accounts", &api.GetRowsParams{Key: &[]string{"alice"}}))
	expect(must(given(rs.JSON200, rs.Body).AsRow()).AdditionalProperties["owner"], "Alice")
}

func refusals(ctx context.Context, c *api.ClientWithResponses) {
	transfer := api.Transaction{Procedure: new("transfer"), Params: &object{"from": "alice", "to": "bob", "amount": 101}}
	rs := must(c.TransactWithResponse(ctx, group, nil, transfer))
	abort := given(rs.ApplicationproblemJSONDefault, rs.Body)
	expect(abort.Code, "insufficient_funds")
	expect(abort.Outcome, api.ProblemOutcomeNotApplied)

	transfer.Params = &object{"from": "alice", "to": "bob", "amount": true}
	rs = must(c.TransactWithResponse(ctx, group, nil, transfer))
	rejection := given(rs.ApplicationproblemJSONDefault, rs.Body)
	expect(rejection.Status, 422)
	expect(given(rejection.Errors, rs.Body)[0].Pointer, "/params/amount")

	anonymous := must(must(api.NewClientWithResponses(server)).ListGroupsWithResponse(ctx))
	expect(given(anonymous.ApplicationproblemJSONDefault, anonymous.Body).Code, "unauthenticated")
}
