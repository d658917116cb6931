// Package run has the commands that start nodes and look after their processes: serve, dev, cert
// and debug.
//
// serve gets its configuration from package settings and passes it to router/node. It handles
// signals (reload.go) and serves the --debug address (debug_server.go), which the command debug
// reads. dev starts several serve processes through package dev. The hidden command keep supervises
// a task's command for a node.
//
// The debug address never listens beyond loopback, and never shows the flags of the process.
package run
