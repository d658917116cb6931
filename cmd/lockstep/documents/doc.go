// Package documents runs the commands that documents show, and compares what comes
// with what they say.
//
// Its one idea is that a document is a session: its blocks are executed from top to
// bottom in one shell, in an empty folder with the project's files, as a reader would
// who copies them. Markdown has the blocks in fences. One of sh is executed, and has to
// succeed; one of console has commands behind "$ " and what they write. What is to be
// known besides stands in a comment right before the block, which readers don't see:
//
//	<!-- not run: WHY -->     the block can't run here, and why
//	<!-- before: COMMANDS --> run first: what the text around it tells in words
//	<!-- file: NAME -->       the block is written into that file
//	<!-- sample: WHY -->      only the first line of each output is compared, and why
//	<!-- varies: 4 6 -->      small numbers that differ from run to run, as epochs do
//
// Words that differ from run to run (times, ids, processes, digests, measurements) match
// any of their kind; where a command names one that was shown before, it gets the real
// one. A line of … stands for any lines, and … at a line's end for any rest. Everything
// else has to be equal, but for spaces. Ports from 7400 on are those of the cluster that
// the test has, and come back as 7400 in what is compared.
//
// blocks.go reads documents, shell.go keeps the session, shown.go compares.
package documents
