// Package catalog reads and writes the catalog, which says what should exist.
package catalog
