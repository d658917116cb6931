package main

import (
	"errors"
	"strconv"
	"strings"

	"lockstep/router/client"
)

// positionFlag is the value of --from for topics and consumers.
type positionFlag client.Position

func (p *positionFlag) String() string { return string(*p) }

func (p *positionFlag) Type() string { return "start|end|REVISION" }

func (p *positionFlag) Set(text string) error {
	word := client.Position(strings.ToLower(strings.TrimSpace(text)))
	if _, err := strconv.ParseUint(string(word), 10, 64); err != nil && word != client.FromStart && word != client.FromEnd {
		return errors.New("must be start, end or a revision")
	}
	*p = positionFlag(word)
	return nil
}

// revision returns 0 for start and end.
func (p *positionFlag) revision() uint64 {
	n, _ := strconv.ParseUint(string(*p), 10, 64)
	return n
}
