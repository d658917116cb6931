// Package columntype describes each type of column once, for the tools around the engine: import,
// export, write-back, mirrors, generated clients, OpenAPI, editors and completion.
//
// A tool asks a type's row for its names and traits. It names a type only where that needs code of
// its own, such as a spreadsheet's dates. The samples show whether a tool lacks such code:
// TestSamplesSurviveEveryTool in router/client/conformance takes them through all tools and back.
//
// The engine never reads this table, so no change here can alter a replicated result.
package columntype

import (
	"bytes"

	"lockstep/engine/value"
)

// Type is what the tools know about a type of column.
type Type struct {
	Name string // in schemas

	// Parse reads a value as the API writes it, without quotes, and value.AppendJSON prints it.
	// It is nil for bool, string and json, which are JSON's own.
	Parse func([]byte) (value.Value, error) `json:"-"`

	// These say how files write its values.
	Quoted      bool // JSON has every value as a string
	Text        bool // a value may look like a spreadsheet's formula, so CSV protects it
	Number      bool // files write it with the separators of their country
	Fractional  bool // a number that needn't be whole, and so may be an amount of money
	Scaled      bool // the column fixes the digits after the point, and 1.5 equals 1.50
	Calendar    bool // files write its day, month and year in the order of their country
	Nanoseconds bool // it is finer than PostgreSQL's microseconds

	// These are its names elsewhere. In SQL, the digits of a scaled type follow its name.
	SQLite, Postgres       string
	Mirrored               string // replaces Postgres in mirrors
	Go, TypeScript, Python string
	PythonImport           string         // MODULE.NAME, unless the type is built in
	OpenAPI                map[string]any // its schema

	// Samples are values that every tool must keep exactly, in the API's JSON. Their scale is 2.
	Samples []string
}

// Canonical returns equal bytes for JSON strings that mean the same value, such as the decimals
// "1.5" and "1.50". Other JSON stays as it is.
func (t *Type) Canonical(json []byte) []byte {
	if t.Parse == nil || !bytes.HasPrefix(json, []byte(`"`)) {
		return json
	}
	v, err := t.Parse(bytes.Trim(json, `"`))
	if err != nil {
		return json
	} else if t.Scaled {
		v = value.TrimDecimal(v)
	}
	return value.AppendJSON(nil, v)
}

// HasNanoseconds reports whether PostgreSQL would round a value, which has no quotes.
func (t *Type) HasNanoseconds(text []byte) bool {
	if !t.Nanoseconds {
		return false
	}
	_, fraction, _ := bytes.Cut(text, []byte("."))
	return len(bytes.TrimRight(fraction, "0Zs")) > 6
}

// All returns the types in the order in which they are shown. Callers must not change them.
func All() []*Type { return all }

// Of returns the type with a name. It is empty if this version doesn't know the name.
func Of(name string) *Type {
	for _, t := range all {
		if t.Name == name {
			return t
		}
	}
	return &unknown
}

var unknown Type

var all = []*Type{{
	Name:   "bool",
	SQLite: "BOOLEAN", Postgres: "BOOLEAN",
	Go: "bool", TypeScript: "boolean", Python: "bool",
	OpenAPI: map[string]any{"type": "boolean"},
	Samples: []string{`true`, `false`},
}, {
	Name: "int", Parse: value.ParseInt[[]byte], Number: true,
	SQLite: "BIGINT", Postgres: "BIGINT",
	Go: "int64", TypeScript: "lockstep.Int", Python: "int",
	OpenAPI: map[string]any{"$ref": "#/components/schemas/Int64"},
	Samples: []string{`0`, `-7`, `"-9223372036854775808"`, `"9223372036854775807"`},
}, {
	Name: "uint", Parse: value.ParseUint[[]byte], Number: true,
	SQLite: "", Postgres: "NUMERIC(20)", // SQLite's numeric types would round a large one
	Go: "uint64", TypeScript: "lockstep.Int", Python: "int",
	OpenAPI: map[string]any{"$ref": "#/components/schemas/Uint64"},
	Samples: []string{`0`, `"9007199254740993"`, `"18446744073709551615"`},
}, {
	Name: "double", Parse: value.ParseDouble[[]byte], Number: true, Fractional: true,
	SQLite: "DOUBLE PRECISION", Postgres: "DOUBLE PRECISION",
	Go: "float64", TypeScript: "number", Python: "float",
	OpenAPI: map[string]any{"type": "number", "format": "double"},
	Samples: []string{`1.234`, `0.30000000000000004`, `-1e+21`},
}, {
	Name: "decimal", Parse: value.ParseDecimal[[]byte], Quoted: true, Number: true, Fractional: true, Scaled: true,
	SQLite: "DECIMAL TEXT", Postgres: "NUMERIC", // the word TEXT keeps it from becoming a double
	Go: "client.Decimal", TypeScript: "string", Python: "Decimal", PythonImport: "decimal.Decimal",
	OpenAPI: map[string]any{"type": "string", "pattern": `^-?[0-9]+(\.[0-9]+)?$`, "description": "An exact decimal, such as 19.90"},
	Samples: []string{`"0.00"`, `"19.90"`, `"-123456789012345678901234567890123456.70"`},
}, {
	Name: "string", Quoted: true, Text: true,
	SQLite: "TEXT", Postgres: "TEXT",
	Go: "string", TypeScript: "string", Python: "str",
	OpenAPI: map[string]any{"type": "string"},
	Samples: []string{`""`, `"007"`, `"=1+1"`, `" it's \"größer\",\n\\ 😀"`},
}, {
	Name: "bytes", Parse: value.ParseBytes[[]byte], Quoted: true, Text: true,
	SQLite: "BLOB", Postgres: "BYTEA",
	Go: "[]byte", TypeScript: "Uint8Array", Python: "bytes",
	OpenAPI: map[string]any{"type": "string", "format": "byte"},
	Samples: []string{`""`, `"aGk="`, `"+/8A"`},
}, {
	Name: "date", Parse: value.ParseDate[[]byte], Quoted: true, Calendar: true,
	SQLite: "DATE", Postgres: "DATE",
	Go: "client.Date", TypeScript: "string", Python: "Date", PythonImport: "datetime.date as Date", // a column or a procedure may be called date
	OpenAPI: map[string]any{"type": "string", "format": "date"},
	Samples: []string{`"0001-01-01"`, `"2024-02-29"`, `"9999-12-31"`},
}, {
	Name: "timestamp", Parse: value.ParseTimestamp[[]byte], Quoted: true, Calendar: true, Nanoseconds: true,
	SQLite: "TIMESTAMP", Postgres: "TIMESTAMPTZ",
	Go: "time.Time", TypeScript: "string", Python: "datetime", PythonImport: "datetime.datetime",
	OpenAPI: map[string]any{"type": "string", "format": "date-time"},
	Samples: []string{`"0001-01-01T00:00:00Z"`, `"2026-03-04T05:06:07Z"`, `"9999-12-31T23:59:59.999999Z"`},
}, {
	Name: "duration", Parse: value.ParseDuration[[]byte], Quoted: true, Nanoseconds: true,
	SQLite: "TEXT", Postgres: "INTERVAL",
	Go: "Duration", TypeScript: "string", Python: "timedelta", PythonImport: "datetime.timedelta",
	OpenAPI: map[string]any{"type": "string", "description": "A duration, such as 90s"},
	Samples: []string{`"0s"`, `"-0.000001s"`, `"1000000000s"`},
}, {
	Name:   "json",
	SQLite: "TEXT", Postgres: "JSON", Mirrored: "JSONB", // SQLite's type JSON would convert numbers
	Go: "json.RawMessage", TypeScript: "lockstep.Json", Python: "Any", PythonImport: "typing.Any",
	OpenAPI: map[string]any{"nullable": true, "description": "Any JSON value"},
	Samples: []string{`"12"`, `-1.5`, `{"a":[null,true,9007199254740993]}`},
}}
