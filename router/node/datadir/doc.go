// Package datadir keeps a node's data folder.
package datadir
