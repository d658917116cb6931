package placer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
)

// rulesCounter is written by each change of a policy or of a group's labels. Only the revision of its row matters.
const rulesCounter = "'placement_rules'"

type step map[string]any

type transaction struct {
	Steps  []step         `json:"steps"`
	Params map[string]any `json:"params"`
	Return string         `json:"return,omitempty"`
}

// ifRulesStay returns a transaction that aborts if a policy or a group's labels have changed since it was checked with basis.
// Otherwise two changes that are harmless alone could end a require together.
func ifRulesStay(basis *catalog.Catalog, tx transaction) ([]byte, error) {
	tx.Steps = append([]step{
		{"get": step{"table": "counters", "key": []string{rulesCounter}, "as": "rules", "optional": true}},
		{"require": step{"expr": fmt.Sprintf("rules == null || rules._revision <= %d", basis.Revision), "code": catalog.CodeStale}},
		{"upsert": step{"table": "counters", "row": step{"name": rulesCounter, "next": "tx.revision"}}},
	}, tx.Steps...)
	return json.Marshal(tx)
}

// whileStale repeats a check and its write until no other change comes between them.
func whileStale(ctx context.Context, try func() error) error {
	for ctx.Err() == nil {
		err := try()
		if p, ok := errors.AsType[*api.Problem](err); !ok || p.Code != catalog.CodeStale {
			return err
		}
	}
	return &api.Problem{Code: "unavailable", Detail: "other changes of policies or labels kept coming first, and nothing was changed: try again"}
}
