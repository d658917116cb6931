// Package configuration keeps a cluster's configuration in a folder, for lockstep cluster export,
// lockstep apply and lockstep dev --from.
//
// Each file is the body of an existing route. Files and the cluster's answers get the same normal form
// (normalize.go), so formatting, comments and defaults never count as a difference.
//
//	folder --Read--> objects --+--NewPlan--> Plan --Apply--> the routes, in the order of kinds
//	cluster ------> objects ---+--Export---> files
//
// The files of a series stand for an object in each of its groups (series.go).
//
// A plan uses the routes' dry runs where they can know the answer. What depends on a group or schema
// that doesn't exist yet is checked here, with the nodes' own parsers and compilers.
//
// # Other features
//
//   - Rights: lists silently leave out what a caller may not see, so only admins of the whole cluster get anything.
//     The role config-reader may compare all but the values that look like credentials. A check names what it leaves out.
//   - Tenants: no state between two changes permits what both configurations forbid (guard.go, precedence.go).
//   - Other writers: schemas, roles, policies and tasks are stored with the ETag that the plan saw. Settings and
//     consumers have no precondition. They are read again just before their change.
//   - Failover and interruption: nothing is remembered. A repeated apply plans what is still missing, and joins
//     a schema change that is under way.
//   - Holds and migrations: the schema's route decides, as for lockstep schema apply.
//   - Pauses, positions, a mirror's consent to reload and the nodes of copies are state. They are not exported, and stay.
//   - Fork and restore: their groups are like any other. They bring deployed programs, so apply can define those tasks again.
//
// It never deletes an object, sends an unchanged one, or writes or prints a value that looks like a credential (secrets.go).
package configuration
