package salvage

import (
	"testing"

	"lockstep/router/api"
	"lockstep/router/node/internal/outvote"
)

func TestTheBestCopyHasTheLatestPrimary(t *testing.T) {
	on := func(node string, last, epoch uint64, sinceMillis int64) foundCopy {
		return foundCopy{SetAside: api.SetAside{Node: node, ID: "2", Last: last}, Primary: outvote.Reign{Epoch: epoch, SinceMillis: sinceMillis}}
	}
	unreadable := on("n1", 0, 0, 0)
	unreadable.Error = "damaged"
	for name, copies := range map[string][]foundCopy{
		"a deposed primary has more":   {on("n1", 12, 3, 100), on("best", 11, 4, 200)},
		"two took the same epoch":      {on("n1", 12, 4, 150), on("best", 11, 4, 200)},
		"a follower lags":              {on("a", 10, 4, 200), on("best", 11, 4, 200)},
		"an earlier version has more":  {on("n1", 10, 3, 100), on("best", 11, 0, 0)},
		"an unreadable one is ignored": {unreadable, on("n2", 12, 3, 100), on("best", 11, 4, 200)},
	} {
		if sortCopies(copies); copies[0].Node != "best" {
			t.Errorf("%s: the first is %+v", name, copies[0])
		}
	}
}
