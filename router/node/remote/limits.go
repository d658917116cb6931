package remote

import "time"

const (
	// forwardPatience bounds how long a request for a group without a copy here
	// looks for a node that answers: many elections. forwardPause lies between.
	forwardPatience = 3 * time.Second
	forwardPause    = 50 * time.Millisecond
	// CatchUpWait bounds how long reading a task waits to have all that was
	// acknowledged before; taskStateWait how long its holder is asked what it does, and
	// taskAnswerTime is what an answer between nodes may take on its way.
	taskAnswerTime = 100 * time.Millisecond
)
