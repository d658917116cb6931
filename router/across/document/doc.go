// Package document reads the document of a transaction across groups.
//
//	body ─► Parser.Parse ─► Document ─► Part.Document(earlier results) ─► an ordinary transaction
//
// Parse checks everything that doesn't depend on a schema, including the expressions of "with".
// They see results as json values, as the client does, except that a whole double stays a double,
// and that lang.Converter computes with the types that the results' strings stand for.
// So a document means the same on every node, whichever groups have copies there.
//
// The package never checks a part against its group's schema, and executes nothing.
package document
