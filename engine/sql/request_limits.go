package sql

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
)

// A value in memory is many times larger than its JSON. So the parts of a request are counted before they are built.

const (
	// maxTransactionParams is far above the values that a transaction can write.
	maxTransactionParams = 500_000
	// maxTextTypesBytes has room for the name and the type of each of maxParams.
	maxTextTypesBytes = 64 * maxParams
)

var tooManyParams = fmt.Sprintf("a statement has at most %d parameters: pass many rows as one, with select … from json_each(?)", maxParams)

// countItems returns the number of elements in a list, or of members in an object. The value must be valid or empty.
func countItems(v jsontext.Value) (count int) {
	if v.Kind() != '[' && v.Kind() != '{' {
		return 0
	}
	d := jsontext.NewDecoder(bytes.NewBuffer(v), jsontext.AllowDuplicateNames(true))
	_, err := d.ReadToken()
	for ; err == nil && d.PeekKind() != ']' && d.PeekKind() != '}'; count++ {
		err = d.SkipValue()
	}
	if v.Kind() == '{' {
		return count / 2 // names and values
	}
	return count
}

// statementList refuses too many statements before it has read them all.
type statementList []statementDocument

func (l *statementList) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	if d.PeekKind() != '[' {
		return json.UnmarshalDecode(d, (*[]statementDocument)(l)) // null, or a mistake
	}
	_, err := d.ReadToken()
	for err == nil && d.PeekKind() != ']' {
		if len(*l) == maxTransactionStatements {
			return malformed("/statements has more than %d items: write many rows with one statement, or send several transactions", maxTransactionStatements)
		}
		var s statementDocument
		err = json.UnmarshalDecode(d, &s)
		*l = append(*l, s)
	}
	if err != nil {
		return err
	}
	_, err = d.ReadToken()
	return err
}

func (l statementList) params() (count int) {
	for _, s := range l {
		count += countItems(s.Params)
	}
	return count
}

// checkLength refuses a statement that is too long to compile.
func (r *Request) checkLength() error {
	switch {
	case r.derived == nil && len(r.Text) > maxTextBytes:
		return overLimit("the statement is longer than %d KiB: pass long lists as a parameter, with in (select value from json_each(?))", maxTextBytes>>10)
	case len(r.Text) > maxDerivedBytes:
		return overLimit("the node must repeat parts of this statement, such as a subquery for each column that it sets, "+
			"and that takes more than %d MiB: pass long values as parameters, or join the subquery with FROM", maxDerivedBytes>>20)
	}
	return nil
}
