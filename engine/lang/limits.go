package lang

// The limits of the language. They are part of the language version, because all replicas
// must accept and reject the same documents.
const (
	// MaxSourceBytes limits the length of an expression, so that compiling it takes only
	// a few milliseconds.
	MaxSourceBytes = 8 << 10

	// MaxDepth limits nesting, in levels of the grammar, so that neither compiling nor
	// evaluating can exhaust the stack.
	MaxDepth = 64

	// MaxExprNodes limits the syntax tree of an expression after macro expansion.
	MaxExprNodes = 10_000

	// MaxContainerDepth limits the nesting of lists, maps and comprehensions, because the
	// checker's time grows with its cube.
	MaxContainerDepth = 16

	// MaxTypeSize limits how many nested lists and maps a type has. The checker's time
	// for a node grows with its square, up to half a millisecond. Deeper types must be
	// json.
	MaxTypeSize = 48

	// maxFieldSize is the assumed type size of a field if its object is not known.
	// Declared types are not larger.
	maxFieldSize = 10

	// MaxCheckWork limits the time for type-checking an expression to about 40 ms. The
	// unit is that of complexity.work, about 0.2 µs.
	MaxCheckWork = 200_000

	// MaxFunctionDepth limits how deep a schema's functions call each other, and so the stack.
	MaxFunctionDepth = 32

	// maxDefinedWork limits the time for type-checking a schema's functions to about a second.
	maxDefinedWork = 5_000_000

	// MaxNameBytes limits the names of tables, columns and variables.
	MaxNameBytes = 64

	// MaxPatternBytes limits the length of a regular expression.
	MaxPatternBytes = 512

	// MaxPatternProgram limits the compiled size of a regular expression, in
	// instructions. The time of a match is proportional to it, and to the length of the
	// text.
	MaxPatternProgram = 1_000

	// MaxOperandBytes limits the text of an operand in a fault.
	MaxOperandBytes = 64

	// bytesPerUnit is the number of bytes that can be read or copied for one unit of
	// cost.
	bytesPerUnit = 16

	// hashUnits is the cost of one SHA-256 block, in addition to reading its bytes.
	hashUnits = 32

	// patternUnitsPerByte is the cost of compiling one byte of a regular expression.
	patternUnitsPerByte = 64

	// decimalUnits is the cost of adding, multiplying, parsing or printing a decimal, and
	// roundUnits that of dividing or rounding one. They cover coefficients beyond 64 bits.
	decimalUnits = 4
	roundUnits   = 12

	// zoneUnits is the cost of finding a zone's offset at one instant.
	zoneUnits = 4

	// keyUnits is the cost of sorting one key of a map, in addition to its value.
	keyUnits = 4

	// matchSteps is the number of steps of a match, one for each instruction and byte,
	// that cost one unit.
	matchSteps = 4

	// compareUnits is the cost of comparing one node of lists or maps.
	compareUnits = 1
)
