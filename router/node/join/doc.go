// Package join makes nodes members of a cluster.
package join
