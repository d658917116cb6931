// Package admin writes the changes that operators ask for to the catalog.
package admin
