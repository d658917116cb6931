// Package child starts the processes of lockstep dev and bench. Each writes to a log file. On Linux
// and Windows it ends when its parent dies. The caller decides when to stop or restart it.
package child
