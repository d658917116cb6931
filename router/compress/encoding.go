package compress

import (
	"strconv"
	"strings"
)

// Encoding is a content coding.
type Encoding uint8

// The encodings, in rising order of preference.
const (
	Identity Encoding = iota
	Gzip
	Zstd
	encodings
)

// Supported lists the encodings for an Accept-Encoding header.
const Supported = "gzip, zstd"

// String returns the name in HTTP headers.
func (e Encoding) String() string { return [encodings]string{"identity", "gzip", "zstd"}[e] }

// Parse reads a Content-Encoding header. It refuses a list, because data that is compressed twice
// multiplies the work.
func Parse(header string) (e Encoding, ok bool) {
	switch strings.ToLower(strings.TrimSpace(header)) {
	case "", "identity":
		return Identity, true
	case "gzip", "x-gzip":
		return Gzip, true
	case "zstd":
		return Zstd, true
	}
	return Identity, false
}

// Negotiate returns the encoding that an Accept-Encoding header prefers (RFC 9110, 12.5.3). It
// returns Identity if none is acceptable, because a refusal would hide a transaction's outcome.
func Negotiate(header string) Encoding {
	var weights [encodings]float64
	var named [encodings]bool
	others := 0.0
	for item := range strings.SplitSeq(header, ",") {
		name, parameter, _ := strings.Cut(item, ";")
		if name = strings.TrimSpace(name); name == "*" {
			others = weight(parameter)
		} else if e, ok := Parse(name); ok && name != "" {
			weights[e], named[e] = weight(parameter), true
		}
	}
	best, most := Identity, 0.0
	for e := range encodings {
		w := weights[e]
		if !named[e] {
			w = others
		}
		// A client that accepts anything is more likely to know gzip than zstd.
		if w > most || w == most && w > 0 && (named[e] || best == Identity) {
			best, most = e, w
		}
	}
	return best
}

// weight reads "q=0.5". An invalid weight is 0, because a plain answer is always safe.
func weight(parameter string) float64 {
	if parameter = strings.TrimSpace(parameter); parameter == "" {
		return 1
	}
	name, text, _ := strings.Cut(parameter, "=")
	q, err := strconv.ParseFloat(text, 64)
	if err != nil || !strings.EqualFold(name, "q") || !(q >= 0 && q <= 1) {
		return 0
	}
	return q
}
