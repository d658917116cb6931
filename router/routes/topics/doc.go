// Package topics has the routes of a group's topics and their consumers.
//
// Each change is an operation of package engine/topic: it goes through the group's log, and runs once
// for each idempotency key. Producers append (messages.go), operators set up consumers (consumers.go,
// dead.go), and workers receive messages (receive.go) and report on them (settle.go), or do both at
// once (receive_ack.go). Descriptions come from a snapshot of a replica (status.go), and a topic's
// messages from the change feed.
//
// Workers that wait for messages take turns, and log nothing meanwhile (poll.go). Their queues are the
// package's only state. It never pushes messages to webhooks; package push does that.
package topics
