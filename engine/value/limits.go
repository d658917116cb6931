package value

// The limits of values.
const (
	// MaxNodes limits the number of values in a value, including itself. Visiting that
	// many (to compare, print or store them) takes about 10 ms, which is acceptable as a
	// delay of other transactions and of a failover.
	MaxNodes = 100_000

	// MaxBytes limits the text and binary data in a value to 1 MiB, a quarter of the
	// largest request.
	MaxBytes = 1 << 20

	// MaxDepth limits nesting; a scalar has depth 0, an empty list 1. So recursion over a
	// value needs limited stack. It is twice MaxJSONDepth, so that json values can be
	// part of lists and objects.
	MaxDepth = 128

	// MaxJSONDepth limits the nesting of json values, both in requests and in columns, so
	// that every accepted value can be returned.
	MaxJSONDepth = 64

	// MaxDocumentDepth limits the nesting of a request, including nested steps and the
	// json values in them.
	MaxDocumentDepth = 256

	// MaxSafeInt is 2^53-1, the largest integer that every JSON reader represents
	// exactly.
	MaxSafeInt = 1<<53 - 1

	// sizeCap is where deep sizes stop growing. It is far above every limit and far below
	// an overflow. Without it, sizes could double with each constructor, because shared
	// parts count each time they occur.
	sizeCap = 1 << 40
)
