package settings

import (
	"strconv"
	"strings"

	"lockstep/cmd/lockstep/cli"
)

// FastTicksVariable is for bench and tests only, which can't wait hours for an erasure. GROUP:SPEED lets that group's
// feed and ids end so many times sooner, which breaks their promises. It is no setting, so that no help lists it,
// and no file or flag can turn it on.
const FastTicksVariable = "LOCKSTEP_UNSAFE_TEST_FAST_TICKS"

// maxTickSpeed leaves some milliseconds between two ticks.
const maxTickSpeed = 1000

func (c *Config) readFastTicks(lookup func(string) (string, bool)) error {
	text, _ := lookup(FastTicksVariable)
	if text == "" {
		return nil
	}
	group, factor, _ := strings.Cut(text, ":")
	speed, err := strconv.Atoi(factor)
	if err != nil || group == "" || speed < 1 || speed > maxTickSpeed {
		return cli.Usagef("%s is only for tests: unset it, or write GROUP:SPEED with a speed from 1 to %d", FastTicksVariable, maxTickSpeed)
	}
	c.Node.Overrides.TickGroup, c.Node.Overrides.TickSpeed = group, speed
	return nil
}

// FastTicksWarning is empty unless FastTicksVariable is set.
func (c *Config) FastTicksWarning() string {
	o := &c.Node.Overrides
	if o.TickGroup == "" {
		return ""
	}
	return "the ids and the feed of " + o.TickGroup + " end " + strconv.Itoa(o.TickSpeed) +
		" times too soon, so a retry may run twice: unset " + FastTicksVariable + ", which is only for tests"
}
