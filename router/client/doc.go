// Package client is the Go client for Lockstep's HTTP interface. The command line uses it too.
//
// Every request can safely be sent again. Reads change nothing, and administrative requests are
// idempotent. Every transaction has an id before it is first sent, and the group executes each id
// only once. So the client repeats a request, on the next server and after a pause, until there is
// an answer or the deadline passes.
//
// # Calls
//
// A Client knows several servers and keeps using the one that answered last. A 2xx answer ends the
// call. After a problem (RFC 9457) that is retryable, an unreadable answer or a broken connection,
// it tries the next server. Any other problem is returned as *Problem. Retry-After is respected.
// The server learns how much time is left (Request-Timeout), a little less than the client waits,
// so that its answer arrives before the client gives up. If there are several servers, one attempt
// takes at most Config.AttemptTimeout, so a hanging server doesn't use up the deadline. If no
// server can be connected to, the call fails after Config.DialPatience, because the address is
// probably wrong.
//
// Transact first tries the group's primary if an earlier answer named it and Config.Servers has the
// same address. If that fails or takes over 200 ms, the call continues as above, and the client
// leaves out this shortcut for a while.
//
// Concurrent calls of Transact share requests (batch.go). Only a call's first attempt is part of such a
// batch, and it returns as soon as its own answer has come.
//
// # Errors
//
// Decide by the Outcome of an error. The client corrects the server's value if an earlier attempt
// may have been applied: Outcome is then "unknown". To find out, send the same document again under
// the same ID. *Unavailable means that no server answered.
//
// # Beyond single requests
//
//   - Client.Certify changes rows with values that are computed in the client, and repeats the
//     transaction after a conflict.
//   - Client.Stream sends many transactions over one connection. It returns their answers in
//     order, and repeats unanswered ones after a failure.
//   - Client.Select reads the rows of an SQL statement into structs. Client.StreamSQL iterates
//     over a result of any length.
//   - Client.Execute runs INSERT, UPDATE and DELETE statements as one transaction.
//     Client.ExecuteBatch changes any number of rows in small ones.
//   - Client.Watch and Client.WatchSQL give a new result of a query whenever it changes.
//   - Client.Changes follows the change feed.
//   - Client.Topic appends and reads messages. Consumer.Work handles them, renews their leases and
//     stops cleanly.
//   - Client.Files stores and reads files of any size in bounded memory. A transfer continues at
//     the next server, and is verified with SHA-256. Timeouts limit its time without progress.
//   - Client.Deploy stores a task's program and begins its rollout. Deployment.Await follows that.
//     The program itself connects with FromEnvironment.
//   - Client.Hold runs a function while a task is assigned to a node. The context may end too
//     late, so every transaction of a holder should begin with the step of Held.Expect.
//
// README.md shows how a program outside the repository uses the package, and explains proxies,
// compression, traces and sessions. testdata/retries.json has the retry rules as data.
//
// Answers contain large integers as strings, because many JSON parsers would round them. Unmarshal
// reads both forms. Marshal writes documents, and refuses text that isn't UTF-8.
//
// # What it never does
//
// It never sends one transaction under two ids, never interprets the text of a problem, and has no
// package state. Every call returns when its context ends.
package client
