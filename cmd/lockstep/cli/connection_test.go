package cli

import (
	"context"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"
)

func TestAFollowerReportsOutagesButNoFailovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var said strings.Builder
		c := Connection{command: &cobra.Command{}}
		c.command.SetErr(&said)
		failed := c.outageNotice()
		for _, step := range []struct {
			name              string
			err               error
			failures, notices int
		}{
			{"a failover", io.EOF, 2, 0},
			{"an outage", io.EOF, 100, 1},
			{"the next outage", io.EOF, 5, 1},
			{"a node that hangs", context.DeadlineExceeded, 1, 1},
		} {
			said.Reset()
			<-time.After(time.Minute)
			for range step.failures {
				failed("n1", step.err)
				<-time.After(time.Second)
			}
			if strings.Count(said.String(), "waiting for a node") != step.notices {
				t.Errorf("%s: %q", step.name, said.String())
			}
		}
	})
}
