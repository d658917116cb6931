// Package speed has the runs that measure Lockstep.
//
//	RunThroughput            rate and latency of a workload, in a closed or an open loop
//	RunCertify               clients that contend for a few rows with certified writes
//	RunOverload              more transactions than the cluster can execute
//	RunScaling               several throughput runs, each with one parameter varied
//	RunIdle                  what a group costs while nobody uses it
//	RunFailover              the gap between commits after a fault, and its parts
//	RunApplicationFailover   the time until a deployed application commits again on another node
//	RunSchemaChange          the gap between commits while indexes are built or rows converted
//	RunNewCopy               the same while a group gets another copy
//	RunErase                 the same while the nodes erase deleted data
//	RunTopics                shared workers while nodes are killed; appends; a backlog
//	RunTimers                a schedule through failovers; many delayed calls; expiring rows
//	RunFiles                 a file's rates and cost; an upload while nodes are killed
//
// Each run validates its configuration, opens a cluster (package cluster), measures it under load
// (package load), and checks the data. The command prints the result's JSON form. Most results also
// have a Report for package report.
//
// A run never returns figures if a check failed.
package speed
