// Package certs reloads a node's certificates.
package certs
