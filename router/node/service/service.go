package service

// These services exist in addition to those of the log, 'R' and 'S'.
const (
	Order     byte = 'O' // transactions for the primary
	Join      byte = 'J' // joining the cluster
	Status    byte = 'H' // a node's report, on request
	Digest    byte = 'D' // digests at a checkpoint
	Recover   byte = 'V' // the remains of a group that lost its majority
	Forward   byte = 'F' // requests for groups of which the sender has no replica
	Questions byte = 'T' // questions about tasks, backups and placement
	Export    byte = 'X' // recordings of groups of which the sender has no replica
	Changes   byte = 'C' // change feeds of such groups
	SQL       byte = 'Q' // streamed results of SQL statements
	Site      byte = 'W' // failovers between sites
	Across    byte = 'G' // steps of transactions across groups
	Runs      byte = 'I' // how far a node has got, and why it stops
	Stage     byte = 'U' // restores that the sender must not stage on its own disk

	HandOver byte = 'P' // a planned change of the primary

	Announce  byte = 'A' // the reason for a handover
	Heartbeat byte = 'B' // a node's report, sent periodically
)
