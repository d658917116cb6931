// Package switches makes the help of both programs show a flag without a value as --yes.
// The library would show --yes[=true|false], although hardly anybody gives a value.
package switches
