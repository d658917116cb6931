// Package supervisor assigns tasks as the policies decide.
package supervisor
