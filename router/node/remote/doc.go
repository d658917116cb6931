// Package remote sends requests and questions to other nodes.
//
// Forward passes a client's request on if this node has no replica of the group. AskGroup and
// AskNode send a Question, which Serve hands to the responsible part of the other node. Forward and
// AskGroup try the primary first, then the other replicas, and retry for a few seconds.
//
// It never reports a request as not forwarded if an attempt may have arrived, and it never picks a
// witness to serve a group.
package remote
