package exporter

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"
	"slices"
)

// splitter splits rows into cells. It reuses their memory.
type splitter struct {
	decoder jsontext.Decoder
	input   bytes.Buffer
	rest    []byte // of the present row
	cells   []cell
	texts   []byte
}

func (s *splitter) split(t *Table, row []byte) ([]cell, error) {
	s.rest, s.cells, s.texts = row, s.cells[:0], s.texts[:0]
	ok := s.member('{', "_revision") != nil
	for _, col := range t.columns {
		v := s.member(',', col.Name)
		if ok = ok && v != nil; !ok {
			break
		}
		s.cells = append(s.cells, cell{json: v, text: s.textOf(v, col)})
	}
	for _, name := range t.oldColumns {
		ok = ok && s.member(',', name) != nil
	}
	if !ok || string(s.rest) != "}" {
		return nil, fmt.Errorf("a row doesn't match the schema: %.200s", row)
	}
	return s.cells, nil
}

func (s *splitter) textOf(v []byte, col column) []byte {
	if v[0] != '"' || col.Type == "json" {
		return v
	}
	if bytes.IndexByte(v, '\\') < 0 {
		return v[1 : len(v)-1]
	}
	start := len(s.texts)
	s.texts, _ = jsontext.AppendUnquote(s.texts, v) // the decoder has checked it
	return s.texts[start:]
}

// member returns the value of the next member, or nil if that has another name. Nodes write no spaces around it.
func (s *splitter) member(separator byte, name string) []byte {
	nameEnd := len(`,"`) + len(name)
	start := nameEnd + len(`":`)
	if len(s.rest) <= start || s.rest[0] != separator || s.rest[1] != '"' {
		return nil
	}
	if string(s.rest[2:nameEnd]) != name || string(s.rest[nameEnd:start]) != `":` {
		return nil
	}
	end := start + s.valueLength(s.rest[start:])
	if end == start {
		return nil
	}
	v := s.rest[start:end]
	s.rest = s.rest[end:]
	return v
}

// valueLength returns 0 if a text doesn't begin with a value. The decoder takes long to start, so it gets only the rare ones.
func (s *splitter) valueLength(text []byte) int {
	if n := plainLength(text); n > 0 {
		return n
	}
	s.input = *bytes.NewBuffer(text)
	s.decoder.Reset(&s.input, jsontext.AllowDuplicateNames(true)) // faster
	if _, err := s.decoder.ReadValue(); err != nil {
		return 0
	}
	return int(s.decoder.InputOffset())
}

// plainLength returns the length of a string without escapes, a number, a bool or null at the start of a text, or else 0.
func plainLength(text []byte) int {
	switch text[0] {
	case '{', '[':
		return 0
	case '"':
		n := bytes.IndexByte(text[1:], '"')
		if n < 0 || bytes.IndexByte(text[:1+n], '\\') >= 0 {
			return 0
		}
		return n + len(`""`)
	}
	return max(0, slices.IndexFunc(text, func(b byte) bool { return b == ',' || b == '}' }))
}
