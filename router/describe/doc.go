// Package describe writes an OpenAPI description of one group, from which generators make a typed
// function for each procedure, table and topic.
//
// # How data flows
//
//	program.Compiled --Group--> Document --YAML or JSON--> GET /v1/groups/{group}/openapi.yaml
//
// The description keeps to what common generators handle. An operation has one kind of body and one
// kind of answer. Every object says whether it has further fields. Names stay distinct if their case
// and punctuation are ignored. No text of the schema other than plain names reaches generated code.
//
// # What it never does
//
// It reads no rows, no clock and no files. The same schema always gives the same description.
package describe
