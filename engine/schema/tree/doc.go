// Package tree parses documents of users, in YAML 1.2 (core schema) or JSON, to a tree of
// nodes that know their place in the document.
//
// Callers read the tree through a [Cursor]. They ask it for what they expect, and it adds a
// [Problem] for everything else, with the place, the line, the reason and possibly a remedy.
// So all errors of a document are reported together.
//
// Parsing is strict, because it is better to reject a document than to misunderstand it.
// Repeated keys, anchors, aliases, tags, several documents in one stream, infinite numbers and
// unknown encodings are errors. In YAML, "no", "on" and "2001-01-01" are text.
//
// One function loads all YAML (decode.go). It compares the library's nodes with the typed text
// (layout.go), and refuses what YAML has dropped or joined against its author's intention (misread.go).
// Text that may be intended is refused only where a document takes effect: see [Doubts].
//
// [Node.AppendCanonical] writes a tree as JSON with sorted keys. Equal documents have the same
// canonical text, in whatever form they were written.
//
// Tasks and test files may have aliases. They are read with [DecodeYAML], [Scalar] and
// [YAMLToJSON], which give the same values and messages. [JSONToYAML] writes YAML that means the
// same in versions 1.1 and 1.2. Logs only contain canonical JSON, so replicas never read YAML.
//
// The package only depends on its input. Callers limit its size and depth.
package tree
