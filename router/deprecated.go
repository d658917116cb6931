package router

// These names have moved. Their aliases are only for programs that use the old ones.

import (
	"lockstep/router/api"
	"lockstep/router/internal/advice"
	"lockstep/router/node/series"
)

// Deprecated: Use package lockstep/router/api.
const (
	Critical        = api.Critical
	HealthAvailable = api.HealthAvailable
	HealthDegraded  = api.HealthDegraded
	HealthHeld      = api.HealthHeld
	HealthNoPrimary = api.HealthNoPrimary
	HealthNoQuorum  = api.HealthNoQuorum
	MaxActions      = api.MaxActions
	MaxExportFollow = api.MaxExportFollow
	Notice          = api.Notice
	TakesNoUpdates  = api.TakesNoUpdates
	Warning         = api.Warning
)

// Deprecated: Use package lockstep/router/api.
type (
	Action            = api.Action
	BackupCheck       = api.BackupCheck
	BackupList        = api.BackupList
	BackupPlace       = api.BackupPlace
	BackupStatus      = api.BackupStatus
	CallerSpec        = api.CallerSpec
	CallerStatus      = api.CallerStatus
	CallersResult     = api.CallersResult
	CatalogStatus     = api.CatalogStatus
	CertificateStatus = api.CertificateStatus
	ChangesOptions    = api.ChangesOptions
	ClosedWindow      = api.ClosedWindow
	ClusterStatus     = api.ClusterStatus
	Divergence        = api.Divergence
	Doubts            = api.Doubts
	Dropping          = api.Dropping
	ExportOptions     = api.ExportOptions
	FileInfo          = api.FileInfo
	FileList          = api.FileList
	FileUsage         = api.FileUsage
	FormatStatus      = api.FormatStatus
	GroupFault        = api.GroupFault
	GroupHealth       = api.GroupHealth
	GroupSpec         = api.GroupSpec
	GroupStatus       = api.GroupStatus
	Handover          = api.Handover
	InDoubt           = api.InDoubt
	Judgement         = api.Judgement
	LimitsChange      = api.LimitsChange
	LostRevisions     = api.LostRevisions
	MissingPart       = api.MissingPart
	MissingParts      = api.MissingParts
	NewCaller         = api.NewCaller
	NodeChange        = api.NodeChange
	NodeDetail        = api.NodeDetail
	NodeFacts         = api.NodeFacts
	NodeStatus        = api.NodeStatus
	PageOptions       = api.PageOptions
	PartitionSpec     = api.PartitionSpec
	PartitionStatus   = api.PartitionStatus
	PolicyPut         = api.PolicyPut
	PolicyResult      = api.PolicyResult
	PolicyStatus      = api.PolicyStatus
	Precondition      = api.Precondition
	Problem           = api.Problem
	Progress          = api.Progress
	QueryAnswer       = api.QueryAnswer
	QueryOptions      = api.QueryOptions
	Recording         = api.Recording
	Recovered         = api.Recovered
	RecoveryOrder     = api.RecoveryOrder
	RecoveryPlan      = api.RecoveryPlan
	RecoveryResult    = api.RecoveryResult
	Removal           = api.Removal
	RepairOrder       = api.RepairOrder
	Repaired          = api.Repaired
	RestoreSpec       = api.RestoreSpec
	Restored          = api.Restored
	RolePut           = api.RolePut
	RoleResult        = api.RoleResult
	SchemaChange      = api.SchemaChange
	SchemaLoss        = api.SchemaLoss
	SchemaPass        = api.SchemaPass
	SchemaPlan        = api.SchemaPlan
	SchemaPut         = api.SchemaPut
	SchemaRename      = api.SchemaRename
	SchemaResult      = api.SchemaResult
	Session           = api.Session
	SessionSpec       = api.SessionSpec
	SurvivingCopy     = api.SurvivingCopy
	TaskAssignment    = api.TaskAssignment
	TaskBrief         = api.TaskBrief
	TaskFailure       = api.TaskFailure
	TaskHolder        = api.TaskHolder
	TaskLogs          = api.TaskLogs
	TaskPut           = api.TaskPut
	TaskRun           = api.TaskRun
	TaskStatus        = api.TaskStatus
	Token             = api.Token
	TokenList         = api.TokenList
	TokenStatus       = api.TokenStatus
	TopicRead         = api.TopicRead
	Trouble           = api.Trouble
	Unready           = api.Unready
	VerifiedCopy      = api.VerifiedCopy
	VerifyReport      = api.VerifyReport
)

// Deprecated: Use package lockstep/router/api.
var (
	AppendMessage       = api.AppendMessage
	CheckUpdates        = api.CheckUpdates
	ErrNoCopy           = api.ErrNoCopy
	ErrNotForwarded     = api.ErrNotForwarded
	ParseOrigin         = api.ParseOrigin
	StatusOf            = api.StatusOf
	TopicError          = api.TopicError
	Unauthenticated     = api.Unauthenticated
	UnknownPastRevision = api.UnknownPastRevision
	UnknownRevision     = api.UnknownRevision
	UnknownTopic        = api.UnknownTopic
)

// Deprecated: Use package lockstep/router/node/catalog.
var Silence = advice.Silence

// Deprecated: Use package lockstep/router/node/series.
var Pruned = series.Pruned
