package sql

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine/value"
)

const plainDocument = `{"id":"a\n", "statements": [{"sql":"update \"t\" \u00e9\\","params":[0,-12,"é",null,true,false],"expect_changes":1},{"sql":"x"} ] } `

func shown(tx *Transaction) string {
	text := fmt.Sprintf("%q %v", tx.ID, tx.Batches)
	for _, s := range tx.Statements {
		text += fmt.Sprintf(" %q %d %d %t %q", s.Text, s.Expect, len(s.Named), s.SchemaOrder, s.types)
		for i, v := range s.Positional {
			text += fmt.Sprintf(" %x/%x", value.AppendBinary(nil, v), value.AppendBinary(nil, s.written.Positional[i]))
		}
	}
	return text
}

func checkPlain(t *testing.T, raw []byte) {
	if plain := parsePlain(raw); plain != nil {
		if general, err := parseGeneral(raw); err != nil || shown(plain) != shown(general) {
			t.Fatalf("%q is read as %s; the general parser has %+v, %v", raw, shown(plain), general, err)
		}
	}
}

func TestBothParsersOfTransactionsAgree(t *testing.T) {
	if parsePlain([]byte(plainDocument)) == nil {
		t.Fatal("the usual document is not plain")
	}
	pieces := append(strings.Fields(`" \ , : { } [ ] 0 - . e .5 e2 \ud800 9223372036854775807 "sql":"y", "id":"b", "params":[], null`), "", " ", "\t", "\x00", "\xff")
	for at := range len(plainDocument) {
		checkPlain(t, []byte(plainDocument[:at]))
		for _, piece := range pieces {
			checkPlain(t, []byte(plainDocument[:at]+piece+plainDocument[at:]))
			checkPlain(t, []byte(plainDocument[:at]+piece+plainDocument[at+1:]))
		}
	}
}

func FuzzPlainTransaction(f *testing.F) {
	f.Add([]byte(plainDocument))
	f.Fuzz(checkPlain)
}
