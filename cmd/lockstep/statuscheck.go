package main

import (
	"fmt"
	"strings"

	"lockstep/router/client"
)

// healthError turns a status into an exit code: exitUnavailable if a group can't accept
// writes, exitRefused if something else is wrong. Notices are no reason to wake anybody.
func healthError(s *client.Status) error {
	var refusing []string
	if s.Catalog.Status == "no_quorum" {
		refusing = append(refusing, "the cluster's catalog")
	}
	for i := range s.Groups {
		if !s.Groups[i].AcceptsWrites() {
			refusing = append(refusing, s.Groups[i].Name)
		}
	}
	if len(refusing) > 0 {
		return exit(exitUnavailable, fmt.Errorf("can't accept writes: %s", strings.Join(refusing, ", ")))
	}
	warnings := 0
	for _, t := range s.Troubles {
		if t.Severity != "notice" {
			warnings++
		}
	}
	switch warnings {
	case 0:
		return nil
	case 1:
		return exit(exitRefused, fmt.Errorf("there is a warning: %s", s.Troubles[0].What))
	}
	return exit(exitRefused, fmt.Errorf("there are %d warnings, the first: %s", warnings, s.Troubles[0].What))
}
