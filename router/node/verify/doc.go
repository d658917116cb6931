// Package verify compares the replicas of a group.
package verify
