package sql

import (
	"bytes"

	"github.com/ncruces/go-sqlite3"
)

// A uint above the largest int is text with a fixed number of digits, so that it sorts as a number.
// Its leading zero must not get into other text.

// unpaddedFunction removes that zero. Only adapted statements may call it.
const unpaddedFunction = "unpadded uint"

// unpad is for operands that become a part of a text.
func (a *analysis) unpad(list ...operand) {
	for _, o := range list {
		if o.has(fromUint) && o.only(fromUint|fromNumber|fromNumberLiteral|fromLongLiteral) {
			a.wrap(o, " "+sqlite3.QuoteIdentifier(unpaddedFunction)+"(", ") ", true)
		}
	}
}

func unpadded(ctx sqlite3.Context, args ...sqlite3.Value) {
	if args[0].Type() != sqlite3.TEXT {
		ctx.ResultValue(args[0])
		return
	}
	ctx.ResultRawText(bytes.TrimPrefix(args[0].RawText(), []byte("0")))
}
