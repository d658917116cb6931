package service

// Services that nodes offer each other, beside the log's own ('R' and 'S').
const (
	Order     byte = 'O' // transactions for the primary
	Join      byte = 'J' // entering the cluster
	Status    byte = 'H' // what a node says of itself, when asked
	Digest    byte = 'D' // digests at a checkpoint
	Recover   byte = 'V' // what is left of a group
	Forward   byte = 'F' // requests for groups without a copy at the asker
	Questions byte = 'T' // who holds which task, and how it goes
	Export    byte = 'X' // recordings of groups without a copy at the asker
	Changes   byte = 'C' // and their change feeds

	HandOver byte = 'P' // another primary, by plan

	Announce  byte = 'A' // why a group is handed over
	Heartbeat byte = 'B' // what a node says of itself, unasked
)
