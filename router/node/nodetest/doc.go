// Package nodetest helps to test a part of a node without the others.
package nodetest
