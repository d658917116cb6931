// Package settings defines a group's settings: their names, values, limits and defaults (GET and
// PUT /v1/groups/{group}/settings).
//
// A group's row in the catalog has the settings that were set, as one JSON object. The others have
// their defaults. Parse reads such an object, and its errors name the place. Merge changes some
// keys and keeps the others. Merge and Normalize also accept forms such as 30d, and store them as 720h.
//
//	heartbeat, heartbeat_timeout, heartbeat_retries   when a node counts as unavailable
//	last_copy, replace_after                          whether and when lost copies are replaced by witnesses
//	erase_every                                       how often deleted data is removed from the disks
//	moves, heal_after                                 whether and when copies move to other nodes by themselves
//	key_retention, used_ids, quota                    copied into the group's log, because execution depends on it
//	timers_per_second                                 the most delayed calls and runs of schedules that a primary makes
//	file_quota, file_folders                          limits of files, which routers put into each operation
//	update_windows                                    times at which routers refuse updates or heavy queries (package windows)
//
// The package is pure: it reads no clock and doesn't know the catalog or the log.
package settings
