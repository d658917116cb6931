package history

import "time"

// Limits of recordings.
const (
	// Pace is how often a node's measurements are recorded if nothing else about it changes.
	Pace = 10 * time.Second

	// Whole is how often the whole state is recorded again, so that a recording can be read from
	// any position.
	Whole = 10 * time.Minute

	// MaxLineBytes limits one line. A thousand nodes with labels fit.
	MaxLineBytes = 4 << 20

	// MaxRecords limits what Read accepts: some weeks of a busy cluster.
	MaxRecords = 2_000_000

	// MaxTasks limits the tasks and slots of a group that are recorded.
	MaxTasks = 1_000

	// MaxAssignments limits the assignments and differences in a report. Counts include all.
	MaxAssignments = 10_000

	// TimeStep is how often a backtest asks a policy that reads the time, if nothing else happens.
	TimeStep = time.Minute

	// MaxSteps limits the decisions per task in a backtest: almost two years at one per minute.
	MaxSteps = 1_000_000
)
