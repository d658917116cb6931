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
	formatYAML  format = "yaml"  // the same document as YAML
)

func (f *format) String() string { return string(*f) }

// Type names the values in --help.
func (f *format) Type() string { return "table|json|yaml" }

// Set implements pflag.Value.
func (f *format) Set(text string) error {
	if !slices.Contains([]format{formatTable, formatJSON, formatYAML}, format(text)) {
		return errors.New("must be table, json or yaml")
	}
	*f = format(text)
	return nil
}

func (f *format) flag(cmd *cobra.Command) {
	*f = formatTable
	cmd.Flags().VarP(f, "output", "o", "output format")
}

// show prints a document in format f. It calls table for formatTable.
func (a *app) show(f format, doc json.RawMessage, table func(w io.Writer) error) error {
	switch f {
	case formatJSON:
		var line bytes.Buffer
		if err := json.Compact(&line, doc); err != nil {
			return fmt.Errorf("the answer is not JSON: %w", err)
		}
		line.WriteByte('\n')
		_, err := a.out.Write(line.Bytes())
		return err
	case formatYAML:
		return writeYAML(a.out, doc)
	}
	return table(escaper{a.out}) // also in a pipe, which often ends at a terminal
}

// writeYAML converts JSON to YAML, keeping order and numbers exact.
func writeYAML(w io.Writer, doc []byte) error {
	text, err := tree.JSONToYAML(doc)
	if err == nil {
		_, err = w.Write(text)
	}
	return err
}

// showValue is like show for a result that was computed locally.
func (a *app) showValue(f format, v any, table func(w io.Writer) error) error {
	doc, err := json.Marshal(v)
	if err != nil {
		return fmt.Errorf("encoding the result: %w", err)
	}
	return a.show(f, doc, table)
}

func decodeAnswer(doc []byte, into any) error {
	if err := json.Unmarshal(doc, into); err != nil {
		return fmt.Errorf("the server's answer can't be read: %w", err)
	}
	return nil
}
