package settings

import (
	"encoding/json"
	"fmt"
	"time"
)

// KeyEraseEvery names the time between two erasures. It needs format 9.
const KeyEraseEvery = "erase_every"

// Never is the default of erase_every.
const Never = "never"

const (
	// Each erasure rewrites all copies, and waits at least for the feed's hour.
	minEraseEvery = time.Hour
	maxEraseEvery = 366 * 24 * time.Hour
)

func readEraseEvery(raw json.RawMessage, s *Settings) error {
	if string(raw) == `"`+Never+`"` {
		return nil
	}
	if span(raw, &s.EraseEvery, minEraseEvery, maxEraseEvery) != nil {
		return fmt.Errorf("%q, or a duration from %s to %s is wanted, such as \"168h\"", Never, Span(minEraseEvery), Span(maxEraseEvery))
	}
	return nil
}

func showEraseEvery(s *Settings) any {
	if s.EraseEvery == 0 {
		return Never
	}
	return Span(s.EraseEvery)
}
