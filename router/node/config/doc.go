// Package config has a node's configuration, its defaults and its checks.
package config
