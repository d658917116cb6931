// Package recovery plans the recovery of groups that lost their majority.
package recovery
