// Package export serves recordings and change feeds.
package export
