// Package placer stores and evaluates placement policies.
package placer
