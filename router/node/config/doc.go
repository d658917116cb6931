// Package config has a node's configuration, its defaults and its checks.
//
// A caller starts from Defaults, applies flags and files, and calls Validate. Each error names the
// setting and the fix. Without certificates, anyone who reaches an address is trusted. So Validate
// rejects addresses that other machines can reach, unless Security.Insecure is set.
//
// It never parses flags or configuration files. Only tests set Overrides.
package config
