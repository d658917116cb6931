package trial

import (
	"context"

	"lockstep/bench/check"
	"lockstep/router/client"
)

// usedIDsFormat is the first format in which an id stays used.
const usedIDsFormat = 10

// sendChosenID sends the same transaction under the same chosen id. It reports whether that id's outcome has ended.
func (t *erasureTrial) sendChosenID(ctx context.Context) (isUsed bool, err error) {
	err = persist(ctx, featurePause, func() error {
		_, err := t.cluster.Client().Transact(ctx, t.group, []byte(`{"steps":[],"return":"1"}`), "before-the-storm")
		isUsed = client.HasCode(err, "id_used")
		if isUsed {
			return nil
		}
		return err
	})
	return isUsed, err
}

// checkLateRetry repeats the id from before the storm. An erasure has waited for the end of its outcome since.
func (t *erasureTrial) checkLateRetry(ctx context.Context) (check.Results, error) {
	if !t.keepsUsedIDs {
		return nil, nil
	}
	isUsed, err := t.sendChosenID(ctx)
	if err != nil {
		return nil, err
	}
	var repeated check.Finding
	if !isUsed {
		repeated.Add("the id from before the storm has an outcome again")
	}
	return check.Results{repeated.Result("ids_stay_used", "a retry after its outcome was erased")}, nil
}
