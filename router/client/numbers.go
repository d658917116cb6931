package client

import (
	"encoding"
	stdjson "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"reflect"
	"strconv"
)

// Unmarshal reads a row, a result or another value of an answer like encoding/json, but accepts
// integers in both forms. Integers that many JSON parsers would round are written as strings
// ("9007199254740993"), except within json values.
func Unmarshal(data []byte, v any) error {
	err := stdjson.Unmarshal(data, v)
	var mismatch *stdjson.UnmarshalTypeError
	if err == nil || !errors.As(err, &mismatch) || mismatch.Value != "string" || !isInteger(mismatch.Type.Kind()) {
		return err
	}
	if json.Unmarshal(data, v, stdjson.DefaultOptionsV1(), json.WithUnmarshalers(integers)) != nil {
		return err // its error names the position
	}
	return nil
}

func isInteger(k reflect.Kind) bool { return k >= reflect.Int && k <= reflect.Uintptr }

// integers reads a string of digits into an integer field.
var integers = json.UnmarshalFromFunc(func(in *jsontext.Decoder, into any) error {
	number := reflect.ValueOf(into).Elem()
	if in.PeekKind() != '"' || !isInteger(number.Kind()) || readsItself(into) {
		return errors.ErrUnsupported
	}
	token, err := in.ReadToken()
	if err != nil {
		return err
	}
	text, bits := token.String(), number.Type().Bits()
	if number.CanInt() {
		i, err := strconv.ParseInt(text, 10, bits)
		if err != nil {
			return fmt.Errorf("%q is no %s", text, number.Type())
		}
		number.SetInt(i)
		return nil
	}
	u, err := strconv.ParseUint(text, 10, bits)
	if err != nil {
		return fmt.Errorf("%q is no %s", text, number.Type())
	}
	number.SetUint(u)
	return nil
})

// readsItself reports whether a type has its own method for reading JSON.
func readsItself(into any) bool {
	switch into.(type) {
	case stdjson.Unmarshaler, encoding.TextUnmarshaler:
		return true
	}
	return false
}
