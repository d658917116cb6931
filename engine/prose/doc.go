// Package prose holds the words of messages that other code must recognize, and their recognizers.
//
// Code decides by an error's type or code. Some messages have neither where they are read: they come
// from a recorded outcome or a node's answer, and one code covers several cases. Their bytes can't
// change, because logs and released nodes have them. So the writer takes its words from here, and the
// reader calls the function beside them.
//
// Within a node, the names that a refusal offers are a value, Names. Only what a server has sent is searched for them.
//
// A new message gets its own code instead.
//
// Quote and Sprintf replace strconv.Quote and %q in the engine. What those escape depends on the version of Go.
package prose
