// Package membership makes the members of groups match the catalog.
package membership
