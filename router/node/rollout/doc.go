// Package rollout decides how a version of a deployed task replaces another, one slot at a time.
//
// # How data flows
//
//	PUT ─► Begin ─► the task's row in the catalog ─► VersionOf ─► holders
//	                        ▲                                        │ tasks.State
//	                        └─ compare-and-set ◄─ Next ◄─ View ◄─────┘
//
// The row has all state, so any primary of the task's group can take the next step.
//
//	running ─► done
//	   └─► returning ─► failed
//
// A slot changes only if it is down already, or if all others are up. Every wait has a time limit
// and says why it waits. A version that is deployed during a rollout takes over the slot that
// changes, and the other slots keep what they run until it is their turn.
//
// A slot is up once its command has stayed healthy for healthy_for, also after a return. One that doesn't
// get that far is listed in Down, which Next keeps current after the rollout has ended.
//
// # What it never does
//
// It reads no clock, stores nothing and asks nobody; package workload does. It never moves a task.
package rollout
