package golden

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/file"
)

// makeSeals returns a group that gets format 7 while it seals uploads that began with a wrong hash.
// A seal only works in that format, and only for the content that it names.
func makeSeals(t testing.TB) *primary {
	c := &courier{primary: newPrimary(t, 40, 1000)}
	c.order(entry.Encode(&entry.Format{Origin: c.origin(), TimeMillis: c.now, Version: engine.FormatFiles}))
	c.schema("{}", nil)
	const raise = 20
	for i := range 80 {
		if i == raise {
			c.order(entry.Encode(&entry.Format{Origin: c.origin(), TimeMillis: c.now, Version: engine.FormatGuards}))
		}
		w := file.Write{Path: "a", Key: fmt.Sprint(i), Data: fmt.Append(nil, i), Step: file.Step{Begin: true}}
		w.Step.SHA256 = sha256.Sum256(nil)
		var begun file.Progress
		c.must(json.Unmarshal(c.operate(w.Operation()).Result, &begun))
		stale := i%4 == 0
		w.Data, w.Step = nil, file.Seal()
		if w.Step.Content = begun.Content; stale {
			w.Step.Content--
		}
		c.operate(w.Operation())
		w.Step = file.Step{Finish: true, Content: begun.Content, Offset: begun.Received}
		if o := c.operate(w.Operation()); o.Committed != (i >= raise && !stale) {
			t.Errorf("upload %d ends with the code %q", i, o.Code)
		}
		if i%20 == 19 {
			c.checkpoint()
		}
	}
	return c.primary
}
