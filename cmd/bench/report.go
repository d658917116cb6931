package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"lockstep/bench/report"
)

// finish prints a run's result and saves its report if requested. Without a result it only returns
// the error.
func finish[R any](ctx context.Context, a *app, c *common, result *R, err error) error {
	if result == nil {
		return err
	}
	err = a.show(c.format, result, err)
	if r, ok := any(result).(reporter); ok {
		return a.saveAll(c.out, []report.Result{r.Report(ctx)}, err)
	}
	return err
}

// reporter is the result of a command that has --out.
type reporter interface {
	Report(context.Context) report.Result
}

// saveAll writes the results and their pages if a folder is given, and passes on the run's error.
func (a *app) saveAll(folder string, all []report.Result, failed error) error {
	if folder == "" {
		return failed
	}
	return errors.Join(failed, report.Save(folder, all...))
}

func (a *app) reportCommand() *cobra.Command {
	var out string
	cmd := &cobra.Command{
		Use:   "report RESULT...",
		Short: "Compare saved results",
		Long: `Show results saved with --out side by side: each figure, its difference from the first
result, and whether the difference is significant. Significance needs at least four runs
per result (--repeat). A result whose checks failed has no figures.

RESULT is a result.json or its folder. --out also writes an HTML page.`,
		Example: `  bench throughput --repeat 5 --out before
  bench throughput --repeat 5 --out after
  bench report before after --out comparison`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			a.started = true
			results, err := report.Load(args...)
			if err != nil {
				return usageError{err}
			}
			c := report.Compare(results...)
			if err := c.Write(a.out); err != nil {
				return err
			}
			if out != "" {
				if err := report.SavePage(out, results...); err != nil {
					return err
				}
			}
			if len(c.Failed) > 0 {
				return fmt.Errorf("the checks of %d of %d results failed", len(c.Failed), len(results))
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&out, "out", "", "`FOLDER` for report.html, a page to share")
	return cmd
}
