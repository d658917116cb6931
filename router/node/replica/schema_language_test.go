package replica

import (
	"errors"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/router/api"
	"lockstep/router/order"
)

func TestThePresentLanguageIsRefusedDuringASwitch(t *testing.T) {
	document := []byte("tables: {t: {key: [id], columns: {id: {type: string}, folded: {type: string, computed: fold(row.id)}}}}")
	ctx, c := startAlone(t)
	must(t, c.RaiseFormat(ctx, engine.FormatUpkeep))
	_, err := c.PutSchema(ctx, api.SchemaPut{Document: document})
	must(t, err)
	insert, refusal := program.ParseTransaction([]byte(`{"body": "insert t {id: 'a'}"}`), c.State.Compiled())
	if refusal != nil {
		t.Fatal(refusal)
	}
	_, err = c.Operate(ctx, insert)
	must(t, err)
	must(t, c.RaiseFormat(ctx, engine.FormatTenants))
	_, err = c.Order(ctx, &order.Request{Command: &entry.Language{Version: lang.TenantsVersion}}) // no part runs its steps
	must(t, err)

	_, err = c.PutSchema(ctx, api.SchemaPut{Document: document, Language: lang.UpkeepVersion})
	if p, ok := errors.AsType[*api.Problem](err); !ok || p.Code != engine.CodeInProgress {
		t.Errorf("got %v", err)
	}
}
