package certs

import "time"

const (
	// reloadEvery is how often the certificate files are checked.
	reloadEvery = time.Second
	// warnEvery is how often the log warns that a certificate expires soon.
	warnEvery = 24 * time.Hour
)
