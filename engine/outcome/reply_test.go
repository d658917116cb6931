package outcome

import (
	"reflect"
	"testing"

	"lockstep/engine/entry"
)

func TestHeldReachesOtherRoutersWithItsReason(t *testing.T) {
	want := Reply{Kind: Held, Outcome: Outcome{Code: CodeHeld, Message: "a row of accounts"}}
	got, rest, err := DecodeReply(AppendReply(nil, &want), entry.ID{})
	if err != nil || len(rest) > 0 || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, rest %x, error %v", got, rest, err)
	}
}

func TestFencedReachesOtherRouters(t *testing.T) {
	got, rest, err := DecodeReply(AppendReply(nil, &Reply{Kind: Fenced}), entry.ID{})
	if err != nil || len(rest) > 0 || got.Kind != Fenced {
		t.Errorf("got %+v, rest %x, error %v", got, rest, err)
	}
}

func TestUsedReachesOtherRouters(t *testing.T) {
	got, rest, err := DecodeReply(AppendReply(nil, &Reply{Kind: Used}), entry.ID{})
	if err != nil || len(rest) > 0 || got.Kind != Used {
		t.Errorf("got %+v, rest %x, error %v", got, rest, err)
	}
}
