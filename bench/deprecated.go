package bench

// These names have moved. Their aliases are only for programs that use the old ones.

import (
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/compare"
	"lockstep/bench/load"
	"lockstep/bench/messages"
	"lockstep/bench/speed"
	"lockstep/bench/stats"
	"lockstep/bench/trial"
)

// Deprecated: Use package lockstep/bench/check.
type (
	Check       = check.Result
	Checks      = check.Results
	ChecksError = check.Error
)

// Deprecated: Use package lockstep/bench/cluster.
type (
	Cluster       = cluster.Cluster
	ClusterConfig = cluster.Config
	Node          = cluster.Node
	Programs      = cluster.Programs
)

// Deprecated: Use package lockstep/bench/cluster.
var (
	ErrFault    = cluster.ErrFault
	FindBinary  = cluster.FindBinary
	FreePorts   = cluster.FreePorts
	NewPrograms = cluster.NewPrograms
	Open        = cluster.Open
)

// Deprecated: Use package lockstep/bench/compare.
const BrokerLease = compare.BrokerLease

// Deprecated: Use package lockstep/bench/compare.
type (
	About          = compare.About
	Broker         = compare.Broker
	CompareConfig  = compare.Config
	Compared       = compare.Line
	ComparedBroker = compare.BrokerLine
	Comparison     = compare.Result
	Failovers      = compare.Failovers
	Peer           = compare.Peer
	Putter         = compare.Putter
	Survivor       = compare.Survivor
	Teller         = compare.Teller
)

// Deprecated: Use package lockstep/bench/compare.
var RunCompare = compare.Run

// Deprecated: Use package lockstep/bench/load.
const MaxBatch = load.MaxBatch

// Deprecated: Use package lockstep/bench/load.
type (
	Span     = load.Span
	Transfer = load.Transfer
	Workload = load.Workload
)

// Deprecated: Use package lockstep/bench/load.
var (
	Consistencies = load.Consistencies
	Workloads     = load.Workloads
)

// Deprecated: Use package lockstep/bench/messages.
type Queue = messages.Queue

// Deprecated: Use package lockstep/bench/speed.
type (
	AppendRate         = speed.AppendRate
	BacklogCost        = speed.BacklogCost
	Certify            = speed.Certify
	CertifyConfig      = speed.CertifyConfig
	Cost               = speed.Cost
	Deliveries         = speed.Deliveries
	Failover           = speed.Failover
	FailoverConfig     = speed.FailoverConfig
	FaultGap           = speed.FaultGap
	FileCost           = speed.FileCost
	FileGoal           = speed.FileGoal
	FileSpeed          = speed.FileSpeed
	Files              = speed.Files
	FilesConfig        = speed.FilesConfig
	Handling           = speed.Handling
	Idle               = speed.Idle
	IdleConfig         = speed.IdleConfig
	IdleCost           = speed.IdleCost
	KilledUpload       = speed.KilledUpload
	NewCopy            = speed.NewCopy
	NewCopyConfig      = speed.NewCopyConfig
	Overload           = speed.Overload
	OverloadConfig     = speed.OverloadConfig
	Parts              = speed.Parts
	Scaling            = speed.Scaling
	ScalingConfig      = speed.ScalingConfig
	ScalingPoint       = speed.ScalingPoint
	ScheduleRuns       = speed.ScheduleRuns
	SchemaChange       = speed.SchemaChange
	SchemaChangeConfig = speed.SchemaChangeConfig
	Throughput         = speed.Throughput
	ThroughputConfig   = speed.ThroughputConfig
	Timers             = speed.Timers
	TimersConfig       = speed.TimersConfig
	Topics             = speed.Topics
	TopicsConfig       = speed.TopicsConfig
	TransferCost       = speed.TransferCost
	TransferPair       = speed.TransferPair
	UploadKill         = speed.UploadKill
	Usage              = speed.Usage
)

// Deprecated: Use package lockstep/bench/speed.
var (
	Backoffs        = speed.Backoffs
	Faults          = speed.Faults
	RunCertify      = speed.RunCertify
	RunFailover     = speed.RunFailover
	RunFiles        = speed.RunFiles
	RunIdle         = speed.RunIdle
	RunNewCopy      = speed.RunNewCopy
	RunOverload     = speed.RunOverload
	RunScaling      = speed.RunScaling
	RunSchemaChange = speed.RunSchemaChange
	RunThroughput   = speed.RunThroughput
	RunTimers       = speed.RunTimers
	RunTopics       = speed.RunTopics
)

// Deprecated: Use package lockstep/bench/stats.
type (
	Figures = stats.Figures
	Latency = stats.Latency
)

// Deprecated: Use package lockstep/bench/trial.
const (
	StrikeAll     = trial.StrikeAll
	StrikeOne     = trial.StrikeOne
	StrikePrimary = trial.StrikePrimary
	StrikeTwo     = trial.StrikeTwo
)

// Deprecated: Use package lockstep/bench/trial.
type (
	Chaos         = trial.Chaos
	ChaosConfig   = trial.ChaosConfig
	Day           = trial.Day
	DayConfig     = trial.DayConfig
	DayEvent      = trial.DayEvent
	Gaps          = trial.Gaps
	Network       = trial.Network
	NetworkConfig = trial.NetworkConfig
	NetworkEffect = trial.NetworkEffect
	Sighting      = trial.Sighting
	Storm         = trial.Storm
	StormConfig   = trial.StormConfig
	Strike        = trial.Strike
	Stroke        = trial.Stroke
)

// Deprecated: Use package lockstep/bench/trial.
var (
	DayEvents     = trial.DayEvents
	NetworkFaults = trial.NetworkFaults
	ParseStorm    = trial.ParseStorm
	RunChaos      = trial.RunChaos
	RunDay        = trial.RunDay
	RunNetwork    = trial.RunNetwork
	RunStorm      = trial.RunStorm
	RunUpgrade    = trial.RunUpgrade
	StormFaults   = trial.StormFaults
)
