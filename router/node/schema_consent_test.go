package node_test

import (
	"errors"
	"strings"
	"testing"

	"lockstep/router/client"
)

func TestASchemaChangeHarmsNothingWithoutConsent(t *testing.T) {
	t.Parallel()
	const first = `
tables: {orders: {key: [id], columns: {id: {type: int}, net: {type: int}, placed: {type: timestamp}}, indexes: {one: {columns: [placed], unique: true}}}}
topics: {mails: {retain: {age: 2h}}}
procedures: {ping: {return: "1"}}`
	m := cluster(t, 1, 0)[0]
	c, err := client.New(client.Config{Servers: []string{m.cfg.HTTP}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	drops, breaks := client.SchemaOptions{AllowDrops: true}, client.SchemaOptions{AllowBreaks: true}
	for _, one := range []struct {
		group, old, new string
		code, remedy    string
		wrong, right    client.SchemaOptions
	}{
		{"column", "net: {type: int}, ", "", "drops_data", "give drops=allow.", breaks, drops},
		{"expiry", "key: [id]", "key: [id], expires: placed", "drops_data", "give drops=allow.", breaks, drops},
		{"conversion", "net: {type: int}", "net: {type: int, from: old.net * 100}", "drops_data", "give drops=allow.", breaks, drops},
		{"retention", "2h", "1h", "drops_data", "give drops=allow.", breaks, drops},
		{"unique", ", unique: true", "", "breaks_dependants", "give breaks=allow.", drops, breaks},
		{"procedure", "ping", "pong", "breaks_dependants", "give breaks=allow.", drops, breaks},
	} {
		m.must("POST", "/v1/groups", `{"name": "`+one.group+`", "copies": 1}`)
		m.must("PUT", "/v1/groups/"+one.group+"/schema", first)
		put := func(o client.SchemaOptions) error {
			_, err := c.PutSchema(t.Context(), one.group, []byte(strings.Replace(first, one.old, one.new, 1)), o)
			return err
		}
		if err := put(client.SchemaOptions{DryRun: true}); err != nil {
			t.Errorf("%s: a dry run needs no consent: %v", one.group, err)
		}
		for _, o := range []client.SchemaOptions{{}, one.wrong} {
			p, ok := errors.AsType[*client.Problem](put(o))
			if !ok || p.Code != one.code {
				t.Fatalf("%s with %+v: got %v, want %s", one.group, o, p, one.code)
			}
			wantParts(t, p.Detail, one.remedy, "before version 0.2.0")
		}
		wantParts(t, m.must("PUT", "/v1/groups/"+one.group+"/schema?dry_run=true", first), `"changed":false`)
		if err := put(one.right); err != nil {
			t.Errorf("%s with the consent: %v", one.group, err)
		}
	}
}
