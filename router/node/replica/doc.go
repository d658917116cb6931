// Package replica runs this node's replicas of groups.
package replica
