// Package callers identifies callers and checks their rights and limits.
//
// A [Directory] has the tokens and roles of one catalog revision. It is immutable, so routers use
// it without a lock. Package engine/access checks access to rows and procedures against
// Directory.Table. That table also goes into the group's log, so that execution enforces it too.
//
// # How data flows
//
//	Authorization: Bearer lockstep_ID_SECRET ─► Identify ─► *Token ─► May(right, group)
//	a client certificate's name ──────────────► Certificate ─┘
//	catalog ─► Directory.Table(group) ─► entry of the group's log
//
// Each node counts a caller's [Usage] separately and compares it with the token's limits.
//
// A token is shown once, when it is created. The id inside it finds the stored hash, which is
// compared in constant time. A session token is signed instead ([Signer]). It stands for a token
// with fewer rights, for a short time. The token of a [Task] is signed too, and names its holder's epoch.
//
// # What it never does
//
// It never stores a secret, reads a clock or writes anything.
package callers
