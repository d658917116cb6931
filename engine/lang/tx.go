package lang

import (
	"crypto/sha256"
	"crypto/sha512"
	"encoding/binary"
	"encoding/hex"

	"cel.dev/cel-go/common/ast"

	"lockstep/engine/value"
)

func txTable() []function {
	return []function{
		{"tx.uuid", buildDrawn("uuid", txUUID), []string{"int -> string"}},
		{"tx.random", buildDrawn("random", txRandom), []string{"int -> double"}},
	}
}

// isTx reports whether a node is the name tx.
func (c *compiler) isTx(e ast.Expr) bool {
	return isIdent(e, "tx") && c.scope.tx != TxNone
}

// txField compiles the fields of tx, which are never null.
func (c *compiler) txField(id int64, field string, test bool) (node, *Problem) {
	_, t, ok := c.env.txType(c.scope.tx).Object.Field(field)
	if !ok {
		return node{}, c.problem(id, "tx."+field+" can't be used here", "")
	}
	if test {
		n := literal(value.OfBool(true))
		n.typ, n.lit = Type{Kind: KBool}, false
		return n, nil
	}
	n := node{typ: t, cost: 1}
	switch field {
	case "revision":
		n.ints = func(f *Frame) (int64, bool) { return f.Tx.asked().Revision, true }
		n.eval = func(f *Frame) (value.Value, *Fault) { return value.OfInt(f.Tx.asked().Revision), nil }
	case "now":
		n.eval = func(f *Frame) (value.Value, *Fault) { return f.Tx.asked().Now, nil }
	case "due":
		n.eval = func(f *Frame) (value.Value, *Fault) {
			if f.Tx.Due.IsNull() {
				return f.Tx.asked().Now, nil
			}
			return f.Tx.Due, nil
		}
	default:
		c.draws = true
		n.eval = func(f *Frame) (value.Value, *Fault) { return value.OfString(f.Tx.id()), nil }
	}
	return n, nil
}

// buildDrawn compiles tx.uuid(n) and tx.random(n), which only transactions have.
func buildDrawn(name string, draw func(d [32]byte) value.Value) builder {
	return func(c *compiler, id int64, args []node, t Type) (node, *Problem) {
		if c.scope.tx != TxFull {
			return node{}, c.callProblem(id, "tx."+name, "tx."+name+" can't be used here", "it exists in transactions and in defaults only")
		}
		c.draws = true
		arg := args[0].eval
		return node{typ: t, cost: hashUnits, eval: func(f *Frame) (value.Value, *Fault) {
			n, ft := arg(f)
			if ft != nil {
				return n, ft
			}
			if n.Kind() != value.Int {
				return noOperation("tx."+name, n)
			}
			return draw(f.Tx.draw(name, n.Int())), nil
		}}, nil
	}
}

// draw returns the n-th pseudorandom block of a transaction for one purpose. It is the
// SHA-256 of the entry's seed, the transaction's id, the purpose and n. Each text is
// preceded by its length. Tx.Default comes last.
func (t *Tx) draw(purpose string, n int64) [32]byte {
	b := make([]byte, 0, 128)
	b = append(b, t.Seed[:]...)
	id := t.id()
	b = binary.BigEndian.AppendUint32(b, uint32(len(id)))
	b = append(b, id...)
	b = binary.BigEndian.AppendUint32(b, uint32(len(purpose)))
	b = append(b, purpose...)
	b = binary.BigEndian.AppendUint64(b, uint64(n))
	return sha256.Sum256(append(b, t.Default...))
}

// txUUID makes a UUID of version 8 (RFC 9562), in lower case.
func txUUID(d [32]byte) value.Value {
	d[6] = d[6]&0x0f | 0x80
	d[8] = d[8]&0x3f | 0x80
	var text [36]byte
	hex.Encode(text[0:8], d[0:4])
	hex.Encode(text[9:13], d[4:6])
	hex.Encode(text[14:18], d[6:8])
	hex.Encode(text[19:23], d[8:10])
	hex.Encode(text[24:36], d[10:16])
	text[8], text[13], text[18], text[23] = '-', '-', '-', '-'
	return value.OfString(string(text[:]))
}

// txRandom makes a double in [0, 1) with 53 random bits.
func txRandom(d [32]byte) value.Value {
	return value.OfDouble(float64(binary.BigEndian.Uint64(d[:8])>>11) / (1 << 53))
}

func hash(f *Frame, a value.Value) (value.Value, *Fault) {
	if a.Kind() != value.Bytes && a.Kind() != value.String {
		return noOperation("sha256", a)
	}
	if ft := f.Meter.Charge(hashUnits + uint64(len(a.Str()))/2); ft != nil {
		return value.Value{}, ft
	}
	d := sha256.Sum256([]byte(a.Str()))
	return value.OfBytes(string(d[:])), nil
}

func hash512(f *Frame, a value.Value) (value.Value, *Fault) {
	if a.Kind() != value.Bytes && a.Kind() != value.String {
		return noOperation("sha512", a)
	}
	if ft := f.Meter.Charge(2*hashUnits + uint64(len(a.Str()))/2); ft != nil {
		return value.Value{}, ft
	}
	d := sha512.Sum512([]byte(a.Str()))
	return value.OfBytes(string(d[:])), nil
}
