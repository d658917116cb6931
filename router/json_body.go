package router

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"lockstep/router/api"
)

// DecodeJSON reads a request's document, and refuses unknown fields.
func DecodeJSON(raw []byte, into any) *api.Problem {
	if err := json.Unmarshal(raw, into, json.RejectUnknownMembers(true)); err != nil {
		return malformedJSON(raw, err, reflect.TypeOf(into))
	}
	return nil
}

const notUTF8 = "this text is not UTF-8, or has half of a surrogate pair"

func isJSONInAnyEncoding(raw jsontext.Value) bool {
	return raw.IsValid(jsontext.AllowInvalidUTF8(true), jsontext.AllowDuplicateNames(true))
}

// malformedJSON describes a JSON error in our own words, because the library's messages aren't
// stable.
func malformedJSON(raw []byte, err error, document reflect.Type) *api.Problem {
	pointer, detail := "", "this is not JSON"
	var semantic *json.SemanticError
	var syntactic *jsontext.SyntacticError
	switch {
	case errors.As(err, &semantic) && errors.Is(err, json.ErrUnknownName):
		pointer, detail = string(semantic.JSONPointer), "unknown field"+knownFields(document, semantic.JSONPointer)
	case errors.As(err, &semantic):
		pointer, detail = string(semantic.JSONPointer), "this value has the wrong JSON type"+wantedType(semantic.GoType)
	case errors.As(err, &syntactic) && errors.Is(err, jsontext.ErrDuplicateName):
		pointer, detail = string(syntactic.JSONPointer), "the field appears twice"
	case errors.As(err, &syntactic) && isJSONInAnyEncoding(raw):
		pointer, detail = string(syntactic.JSONPointer), notUTF8
	case errors.As(err, &syntactic):
		pointer = string(syntactic.JSONPointer)
		detail = "this is not JSON, or something follows it, after " + strconv.FormatInt(syntactic.ByteOffset, 10) + " bytes"
	}
	p := &api.Problem{Code: "malformed", Detail: detail, Errors: api.PointTo(pointer, detail)}
	if pointer != "" {
		p.Detail = pointer + ": " + detail
	}
	return p
}

// wantedType completes a message about a value that doesn't fit a field of type t.
func wantedType(t reflect.Type) string {
	if t == nil {
		return ""
	}
	switch t.Kind() {
	case reflect.String:
		return ": write a string, in quotes"
	case reflect.Bool:
		return ": write true or false"
	case reflect.Int, reflect.Int64, reflect.Uint32, reflect.Uint64:
		return ": write a whole number"
	case reflect.Slice:
		return ": write a list"
	case reflect.Struct, reflect.Map:
		return ": write an object"
	}
	return ""
}

// knownFields completes a message about an unknown field of a document.
func knownFields(document reflect.Type, unknown jsontext.Pointer) string {
	fields := jsonFields(document)
	for name := range unknown.Parent().Tokens() {
		fields = jsonFields(fields[name])
	}
	names := slices.Sorted(maps.Keys(fields))
	if len(names) == 0 {
		return ""
	}
	hint := "; known here: " + strings.Join(names, ", ")
	if name := unknown.LastToken(); len(name) <= maxSuggestedName {
		if near := nearest(name, names); near != "" {
			hint += "; did you mean " + near + "?"
		}
	}
	return hint
}

// maxSuggestedName limits the work of finding a similar name.
const maxSuggestedName = 64

// jsonFields returns the types of a struct's fields by their names in JSON. Other types have none.
func jsonFields(t reflect.Type) map[string]reflect.Type {
	for t != nil && t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t == nil || t.Kind() != reflect.Struct {
		return nil
	}
	fields := map[string]reflect.Type{}
	for _, f := range reflect.VisibleFields(t) {
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" && name != "-" {
			fields[name] = f.Type
		}
	}
	return fields
}
