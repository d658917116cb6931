// Package command has the steps that many commands of lockstep share. It adds to package cli,
// whose exported names can never change.
package command
