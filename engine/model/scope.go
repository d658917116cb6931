package model

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"slices"
	"time"

	"cel.dev/cel-go/common"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/parser"
)

// tx has the values of `tx`.
type tx struct {
	id       string
	revision int64
	now, due time.Time
	seed     [16]byte
	call     uint64 // the number of the call step that is running; 0: none
	column   string // whose default is being evaluated, with the number of that use; or empty
}

// uuid and random return the n-th values of a transaction. The description does not say
// how they are computed, so these two do the same as package lang.
func (t *tx) uuid(n int64) string {
	d := t.draw("uuid", n)
	d[6] = d[6]&0x0f | 0x80
	d[8] = d[8]&0x3f | 0x80
	s := hex.EncodeToString(d[:16])
	return s[:8] + "-" + s[8:12] + "-" + s[12:16] + "-" + s[16:20] + "-" + s[20:]
}

func (t *tx) random(n int64) float64 {
	d := t.draw("random", n)
	return float64(binary.BigEndian.Uint64(d[:8])>>11) / (1 << 53)
}

func (t *tx) draw(purpose string, n int64) [32]byte {
	b := binary.BigEndian.AppendUint64(slices.Clone(t.seed[:8]), binary.BigEndian.Uint64(t.seed[8:])^t.call)
	for _, s := range []string{t.id, purpose} {
		b = binary.BigEndian.AppendUint32(b, uint32(len(s)))
		b = append(b, s...)
	}
	return sha256.Sum256(append(binary.BigEndian.AppendUint64(b, uint64(n)), t.column...))
}

// scope adds one name to an outer scope.
type scope struct {
	outer  *scope
	name   string
	val    any
	static *Type // as far as it is declared; nil if it depends on the value
}

func (s *scope) with(name string, val any, static *Type) *scope {
	return &scope{outer: s, name: name, val: val, static: static}
}

func (s *scope) find(name string) *scope {
	for ; s != nil; s = s.outer {
		if s.name == name {
			return s
		}
	}
	return nil
}

// source parses expressions, each text once.
type source struct {
	parser *parser.Parser
	trees  map[string]ast.Expr
}

func newSource() *source {
	// Without macros, so that all, exists, map, filter and has remain calls.
	p, err := parser.NewParser()
	if err != nil {
		panic(err)
	}
	return &source{parser: p, trees: map[string]ast.Expr{}}
}

func (s *source) tree(text string) ast.Expr {
	if e, ok := s.trees[text]; ok {
		return e
	}
	parsed, errs := s.parser.Parse(common.NewTextSource(text))
	if len(errs.GetErrors()) > 0 {
		panic(text + ": " + errs.ToDisplayString())
	}
	s.trees[text] = parsed.Expr()
	return parsed.Expr()
}
