package cli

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

// Format is the flag -o: how an answer is shown.
type Format string

const (
	FormatTable Format = "table" // for people
	FormatJSON  Format = "json"  // the server's own document, on one line
	FormatYAML  Format = "yaml"  // the same document as YAML
)

func (f *Format) String() string { return string(*f) }

// Type names the values in --help.
func (f *Format) Type() string { return "table|json|yaml" }

// Set implements pflag.Value.
func (f *Format) Set(text string) error {
	if !slices.Contains([]Format{FormatTable, FormatJSON, FormatYAML}, Format(text)) {
		return errors.New("must be table, json or yaml")
	}
	*f = Format(text)
	return nil
}

// AddFlag adds -o and --wide to a command.
func (f *Format) AddFlag(cmd *cobra.Command) {
	*f = FormatTable
	cmd.Flags().VarP(f, "output", "o", "output format")
	AddWideFlag(cmd)
}

// Show prints a document in format f. It calls table for FormatTable.
func (a *App) Show(f Format, doc json.RawMessage, table func(w io.Writer) error) error {
	switch f {
	case FormatJSON:
		var line bytes.Buffer
		if err := json.Compact(&line, doc); err != nil {
			return fmt.Errorf("the answer is not JSON: %w", err)
		}
		line.WriteByte('\n')
		_, err := a.Out.Write(line.Bytes())
		return err
	case FormatYAML:
		return WriteYAML(a.Out, doc)
	}
	return a.fitted(func(w io.Writer) error { return table(escaper{w}) }) // also in a pipe, which often ends at a terminal
}

// WriteYAML converts JSON to YAML, keeping order and numbers exact.
func WriteYAML(w io.Writer, doc []byte) error {
	text, err := tree.JSONToYAML(doc)
	if err == nil {
		_, err = w.Write(text)
	}
	return err
}

// ShowValue is like Show for a result that was computed locally.
func (a *App) ShowValue(f Format, v any, table func(w io.Writer) error) error {
	doc, err := json.Marshal(v)
	if err != nil {
		return fmt.Errorf("encoding the result: %w", err)
	}
	return a.Show(f, doc, table)
}

// DecodeAnswer parses a document that the server sent.
func DecodeAnswer(doc []byte, into any) error {
	if err := json.Unmarshal(doc, into); err != nil {
		return fmt.Errorf("the server's answer can't be read: %w", err)
	}
	return nil
}
