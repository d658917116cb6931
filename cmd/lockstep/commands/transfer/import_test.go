package transfer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/importer"
)

func TestAnImportThatIsLostWholeIsNotResumed(t *testing.T) {
	for failure, resumes := range map[error]bool{fmt.Errorf("table accounts: %w", importer.ErrLost): false, errors.New("the input ends early"): true} {
		cmd, r := &cobra.Command{Use: "import"}, &importRun{App: &cli.App{Out: io.Discard, Err: io.Discard}}
		r.conn.AddFlags(cmd)
		cmd.SetContext(t.Context())
		if err := cmd.ParseFlags([]string{"--context", "none", "--server", "127.0.0.1:1"}); err != nil { // it gets no request
			t.Fatal(err)
		}
		err := r.session(cmd, "bank", func(context.Context) error {
			r.reports = append(r.reports, importReport{Report: &importer.Report{}})
			return failure
		})
		if text := fmt.Sprint(err); !strings.Contains(text, "Continue with") || strings.Contains(text, "--resume") != resumes {
			t.Error(err)
		}
	}
}
