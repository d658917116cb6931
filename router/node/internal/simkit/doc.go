// Package simkit runs tests of whole nodes in simulated time.
//
// [Run] puts a test into a bubble of testing/synctest. Its clock moves only while all goroutines wait.
// So the nodes keep their real timeouts, a minute passes in a few seconds, and a busy machine changes nothing.
// The nodes talk through a [Network] with delays and cuts. Their files are real, and take no simulated time.
//
// Each test gets its own process. Dragonboat has one logger for all nodes, and its panic ends them all.
// Libraries also keep channels in global pools, and a channel must not leave its bubble.
//
// These things stop the clock, and a watchdog then prints all stacks:
//   - a loop without a pause;
//   - a goroutine that waits for a mutex, while its holder waits for time or for the network;
//   - a real socket or a child process.
//
// A bubble allows neither t.Run nor t.Parallel. Call them first, and call [Run] in each subtest.
//
// Only a [Disk] can lose its power. The kit doesn't simulate the scheduler, so no two runs are exactly alike.
package simkit
