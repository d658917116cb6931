package main

import (
	"errors"
	"strconv"
)

// revisionFlag is the value of --at-revision. It refuses 0, which would read the present state.
type revisionFlag uint64

func (r *revisionFlag) String() string { return strconv.FormatUint(uint64(*r), 10) }

func (r *revisionFlag) Type() string { return "revision" }

func (r *revisionFlag) Set(text string) error {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil || n == 0 {
		return errors.New("give a whole number; revisions start at 1")
	}
	*r = revisionFlag(n)
	return nil
}
