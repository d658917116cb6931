package certs

import "time"

const (
	// certEvery is how often a node looks whether its certificates were replaced, and
	// certWarnEvery how often its log says that they end soon.
	certEvery     = time.Second
	certWarnEvery = 24 * time.Hour
)
