package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"lockstep/engine/schema/tree"
)

// format is the flag -o: how an answer is shown.
type format string

const (
	formatTable format = "table" // for people
	formatJSON  format = "json"  // the server's own document, on one line
	formatYAML  format = "yaml"  // the same
)

func (f *format) String() string { return string(*f) }

// Type names the values in --help.
func (f *format) Type() string { return "table|json|yaml" }

// Set takes one of the three.
func (f *format) Set(text string) error {
	if !slices.Contains([]format{formatTable, formatJSON, formatYAML}, format(text)) {
		return errors.New("must be table, json or yaml")
	}
	*f = format(text)
	return nil
}

func (f *format) flag(cmd *cobra.Command) {
	*f = formatTable
	cmd.Flags().VarP(f, "output", "o", "how to show the answer")
}

// show writes a document in the format asked for; table writes it for people.
func (a *app) show(f format, doc json.RawMessage, table func(w io.Writer) error) error {
	switch f {
	case formatJSON:
		var line bytes.Buffer
		if err := json.Compact(&line, doc); err != nil {
			return fmt.Errorf("the answer is no JSON: %w", err)
		}
		line.WriteByte('\n')
		_, err := a.out.Write(line.Bytes())
		return err
	case formatYAML:
		return writeYAML(a.out, doc)
	}
	return table(escaper{a.out}) // also in a pipe, which often ends at a terminal
}

// writeYAML writes a JSON document as YAML: the same order, the same numbers.
func writeYAML(w io.Writer, doc []byte) error {
	text, err := tree.JSONToYAML(doc)
	if err == nil {
		_, err = w.Write(text)
	}
	return err
}
