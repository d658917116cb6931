package file

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"lockstep/engine/program"
	"lockstep/engine/value"
)

// mapHost is a group in memory.
type mapHost struct {
	Env
	records map[string]string
}

func newHost() *mapHost { return &mapHost{Env{Caller: "ann", NowMillis: 1000}, map[string]string{}} }

func (h *mapHost) Get(key []byte) ([]byte, error) {
	if record, ok := h.records[string(key)]; ok {
		return []byte(record), nil
	}
	return nil, nil
}

func (h *mapHost) Scan(prefix, from []byte, visit func(key, record []byte) bool) error {
	var keys []string
	for k := range h.records {
		if strings.HasPrefix(k, string(prefix)) && k >= string(from) {
			keys = append(keys, k)
		}
	}
	slices.Sort(keys)
	for _, k := range keys {
		if !visit([]byte(k), []byte(h.records[k])) {
			break
		}
	}
	return nil
}

func (h *mapHost) Set(key, record []byte) {
	if h.records[string(key)] = string(record); record == nil {
		delete(h.records, string(key))
	}
}

func (h *mapHost) SetPiece(key, record []byte) { h.Set(key, record) }

func (h *mapHost) DropPieces(prefix []byte) {
	maps.DeleteFunc(h.records, func(k, _ string) bool { return strings.HasPrefix(k, string(prefix)) })
}

func (h *mapHost) Emit(string, value.Value) error { return nil }

func (h *mapHost) reader() *Reader { return &Reader{Source: h} }

// run returns the code of an abort, which must have changed nothing.
func (h *mapHost) run(t *testing.T, name, path string, params ...value.Value) string {
	t.Helper()
	h.Revision++
	before := maps.Clone(h.records)
	_, _, err := Run(h, h.Env, &program.Operation{Name: name, Targets: []string{path}}, value.OfList(params))
	if err == nil {
		return ""
	}
	a, ok := errors.AsType[*program.Abort](err)
	if !ok || !maps.Equal(before, h.records) {
		t.Fatalf("%s failed, or aborted after a change: %v", name, err)
	}
	return a.Code
}

func (h *mapHost) write(t *testing.T, path, key string, step Step, data string) string {
	t.Helper()
	return h.run(t, opWrite, path, value.OfBytes(data), value.OfString(key), value.OfBytes(string(encode(&step, "a/b"))))
}

// content returns all pieces of a content.
func (h *mapHost) content(t *testing.T, number uint64) string {
	t.Helper()
	var all []byte
	for {
		record := h.reader().Piece(number, int64(len(all)))
		if record == nil {
			return string(all)
		}
		p, err := OpenPiece(record)
		if err != nil || p.Offset != int64(len(all)) {
			t.Fatalf("content %d at %d: %+v, %v", number, len(all), p, err)
		}
		all = append(all, p.Data...)
	}
}
