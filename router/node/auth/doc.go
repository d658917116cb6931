// Package auth keeps tokens, roles and the audit log.
package auth
