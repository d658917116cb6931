// Package compress has the content codings of the HTTP interface: gzip and zstd.
//
// # How data flows
//
//	Content-Encoding --Parse-----> Encoding --Coders.NewReader--> a request's plain body
//	Accept-Encoding  --Negotiate-> Encoding --Coders.NewWriter--> a compressed stream
//	                                        --Coders.Append-----> a compressed answer
//
// Coders are large, so Coders keeps them for reuse. They use the fastest level and a small window,
// because the processors are needed for transactions.
//
// # What it never does
//
// It doesn't decide what is compressed, and it doesn't limit the size of the plain data: its
// callers do. It starts no goroutines.
package compress
