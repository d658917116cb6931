// Package service names the services that nodes offer each other.
package service
