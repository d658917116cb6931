package sql

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func TestStatementsMeanWhatTheyShow(t *testing.T) {
	g := newGroup(t, "tables: {t: {key: [id], columns: {id: {type: int}, status: {type: string}, paid: {type: string}}}}")
	for rest, want := range map[string]string{
		"where status is not ‘paid’":     "line 2, column 21: ‘ (U+2018) is a curly quote",
		"where status = „paid“":          "curly quote",
		"where status not in ('a’, ‘b')": "curly quotes don't end a text",
		"where id = –id":                 "typographic dash",
		"x\u00a0where\u00a0id":           "U+00A0",
		"-- why\rwhere id = 1":           "swallows the next line",
		"as n--1 where id = 1":           "swallows this WHERE",
		"/* why\nwhere id = 1":           "close it with */",

		"as größe where status = 'it’s – ‘so’' -- ‘why’\r\n/* – */": "<nil>",
	} {
		_, _, read := g.query(&Request{Text: "select id from t\n" + rest}, Options{})
		_, written := g.evaluate(fmt.Appendf(nil, `{"statements": [{"sql": %s}]}`, must(json.Marshal("delete from t\n"+rest))), false)
		if !strings.Contains(fmt.Sprint(read), want) || !strings.Contains(fmt.Sprint(written), want) {
			t.Errorf("%q: got %v and %v", rest, read, written)
		}
	}
}

func TestAliasesInOtherScriptsNeedNoQuotes(t *testing.T) {
	if err := refuseMisread("select paid as 金额（元）, name as імʼя from t"); err != nil {
		t.Error(err)
	}
	if refuseMisread("select sum（paid） from t") == nil {
		t.Error("a call with wide brackets is accepted")
	}
}

func TestSpellingsOfOtherDatabasesGetOurs(t *testing.T) {
	g := newGroup(t, "tables: {t: {key: [id], columns: {id: {type: int}, s: {type: string}}}}")
	const comment, quote = "a comment begins with --", "'it''s'"
	for form, want := range map[string]string{
		"%s # why\nwhere id = 1":          comment,
		"%s where id = 1 #why":            comment,
		"%s // it's so\nwhere id = 1":     comment,
		"# why\n%s":                       comment,
		"// why\n%s":                      comment,
		`%s where s = 'it\'s # so'`:       quote,
		`%s where s = 'the dogs\' food'`:  quote,
		`%s where s = 'a \'b\' c'`:        quote,
		`%s where s = 'C:\' and and`:      "",
		`%s where s = 'http://a`:          "",
		`%s where s #> 'a' and s = '# b'`: "",
	} {
		_, _, read := g.query(&Request{Text: fmt.Sprintf(form, "select id from t")}, Options{})
		_, written := g.evaluate(fmt.Appendf(nil, `{"statements": [{"sql": %s}]}`, must(json.Marshal(fmt.Sprintf(form, "delete from t")))), false)
		for _, got := range []string{fmt.Sprint(read), fmt.Sprint(written)} {
			if strings.Contains(got, comment) != (want == comment) || strings.Contains(got, quote) != (want == quote) {
				t.Errorf("%q: got %s", form, got)
			}
		}
	}
}
