package remote

import "time"

const (
	// forwardPatience limits the search for a node that answers. It allows for many elections.
	forwardPatience = 3 * time.Second
	// forwardPause is the pause after all nodes were tried.
	forwardPause = 50 * time.Millisecond
	// answerMargin is reserved from a question's deadline for the answer's way back.
	answerMargin = 100 * time.Millisecond
)
