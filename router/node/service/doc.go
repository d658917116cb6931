// Package service names the services that nodes offer each other.
//
// A connection selects its service with one byte. Nodes of different versions work together, so
// these bytes never change.
package service
