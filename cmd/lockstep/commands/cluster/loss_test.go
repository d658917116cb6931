package cluster

import (
	"strings"
	"testing"

	"lockstep/cmd/lockstep/cli"
)

func TestYesAloneRevivesNoTokens(t *testing.T) {
	loss := lossFlags{yes: true}
	if err := loss.confirm(nil, cli.Destruction{}, false); err != nil || loss.ReviveAccess {
		t.Errorf("without tokens: %v, %+v", err, loss)
	}
	if err := loss.confirm(nil, cli.Destruction{}, true); err == nil || !strings.Contains(err.Error(), "--revive-access") {
		t.Errorf("with tokens: %v", err)
	}
	loss.ReviveAccess = true
	if err := loss.confirm(nil, cli.Destruction{}, true); err != nil {
		t.Errorf("with the flag: %v", err)
	}
}

func TestAnOlderNodeNeedsTheFlagsForWhatItDoes(t *testing.T) {
	var loss lossFlags
	loss.Resume = true
	if err := loss.acceptOlderNode(unguardedRecovery("bank")...); err == nil || !strings.Contains(err.Error(), "--resume --keep-sequences") {
		t.Errorf("with one flag: %v", err)
	}
	loss.KeepSequences = true
	if err := loss.acceptOlderNode(unguardedRecovery("bank")...); err != nil || loss.Resume || loss.KeepSequences {
		t.Errorf("with both: %v, and it would get %+v", err, loss)
	}
}
