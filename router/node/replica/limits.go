package replica

import "time"

const (
	// farPipeline is how many entries of a group may be in flight in the profile wan, where
	// they are long on their way: with 50 ms each way 16 clients do 1.4 times as much as with one.
	farPipeline = 8
	// flushLook is how often copies are asked to flush if they have to execute too much
	// again after a crash.
	flushLook = 200 * time.Millisecond
	// changeLook is how often a copy that is not primary looks whether it has
	// become so while a schema change is under way; changeStepWait bounds one step
	// of it, changeRetry lies between one that failed and the next.
	changeLook     = 50 * time.Millisecond
	changeStepWait = 5 * time.Second
	changeRetry    = 50 * time.Millisecond
	// Between two steps the primary leaves as much time to other transactions as
	// the last one took, within these bounds: a step is applied in a few
	// milliseconds, and what it takes beyond that it has waited for others.
	changePauseLeast = time.Millisecond
	changePauseMost  = 20 * time.Millisecond
	// keepEvery lies between two attempts to write evidence.
	keepEvery = 100 * time.Millisecond
	// rehearsedRows is how many rows a schema change is tried on before it is begun:
	// some 20 ms at the node that was asked, which nobody else waits for.
	rehearsedRows = 20_000
)
