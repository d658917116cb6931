// Package messages sends numbered messages through topics, and checks what arrives.
//
// A message's Value is a function of its number, so any other value is an anomaly. A Flow appends and
// consumes messages on the Queues of any broker, as fast as it can. Topic provides such queues for
// Lockstep. A Log has every delivery to shared workers, and checks leases and the order of keys.
package messages
