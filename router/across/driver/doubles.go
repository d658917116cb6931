package driver

import (
	"bytes"
	"encoding/json/jsontext"

	"lockstep/engine/lang"
)

// JSON writes the double 10 like the int. A later part must tell them apart, so the result of a
// prepare has 10.0. Records and answers have the usual form.

// PointDoubles gives the whole doubles of a result their point, as far as its type reveals them.
// It is for groups whose format doesn't write the points yet.
func PointDoubles(result []byte, t lang.Type) []byte {
	open := []lang.Type{{Kind: lang.KList, Elem: &t}} // the types of the enclosing values
	name := ""
	return rewriteTokens(result, func(dec *jsontext.Decoder, token jsontext.Token, text []byte) []byte {
		in, length := dec.StackIndex(dec.StackDepth())
		switch kind := token.Kind(); {
		case kind == '"' && in == '{' && length%2 == 1:
			name = token.String()
		case kind == '{' || kind == '[':
			open = append(open, open[len(open)-1].Member(name))
		case kind == '}' || kind == ']':
			open = open[:len(open)-1]
		case kind == '0' && open[len(open)-1].Member(name).Kind == lang.KDouble && !bytes.ContainsAny(text, ".e"):
			return append(text, ".0"...)
		}
		return text
	})
}

// withoutPoints returns a result as any other outcome would have it.
func withoutPoints(result []byte) []byte {
	if !bytes.Contains(result, []byte(".0")) {
		return result
	}
	return rewriteTokens(result, func(_ *jsontext.Decoder, token jsontext.Token, text []byte) []byte {
		if token.Kind() == '0' {
			return bytes.TrimSuffix(text, []byte(".0"))
		}
		return text
	})
}

// rewriteTokens replaces the text of each token, which includes the comma or colon before it.
func rewriteTokens(src []byte, rewrite func(*jsontext.Decoder, jsontext.Token, []byte) []byte) (dst []byte) {
	dec := jsontext.NewDecoder(bytes.NewReader(src), jsontext.AllowDuplicateNames(true))
	for start := 0; ; {
		token, err := dec.ReadToken()
		if err != nil {
			return append(dst, src[start:]...)
		}
		end := int(dec.InputOffset())
		dst, start = append(dst, rewrite(dec, token, src[start:end:end])...), end
	}
}
