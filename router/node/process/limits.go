package process

import "time"

const (
	// lastWords is how long the process has to end by itself before the log's library panics.
	lastWords = 5 * time.Second
)
