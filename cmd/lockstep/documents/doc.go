// Package documents runs the commands in Markdown documents and compares their output with the
// documented output.
//
// A document is one shell session. Its fenced blocks run from top to bottom in a new folder with
// the project's files, as if a reader pasted them. An sh block must succeed. A console block has
// commands after "$ ", followed by their output. A comment directly before a block can give further
// instructions:
//
//	<!-- not run: WHY -->     skip the block
//	<!-- before: COMMANDS --> run these first, for steps that the text only describes
//	<!-- file: NAME -->       write the block to that file
//	<!-- sample: WHY -->      compare only the first line of each output
//	<!-- varies: 4 6 -->      these small numbers, such as epochs, differ between runs
//
// Words that differ between runs (times, ids, process ids, digests, measurements) match any word of
// their kind. If a later command uses such a word, it gets the real value. A line with only …
// matches any lines, and … at the end of a line matches the rest. Everything else must be equal,
// except for spaces. Ports from 7400 up are mapped to the test cluster's ports and back.
//
// blocks.go parses documents, shell.go runs the session, and shown.go compares. The package never
// changes a document.
package documents
