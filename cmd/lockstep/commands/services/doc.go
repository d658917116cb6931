// Package services has the commands for what a group keeps besides its tables: topic, consumer,
// schedule, later and file.
//
// Each command calls the matching part of router/client. Those that can handle any number of
// messages, calls or files work in pages, so --timeout applies to each request. consumer work runs a
// program for each message. Its hidden helper, consumer guard, ends those programs if the worker is
// killed.
//
// file get never puts a local file in place before its checksum is verified.
package services
