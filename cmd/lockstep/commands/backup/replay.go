package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/schemafile"
	"lockstep/engine/lang"
	"lockstep/engine/replay"
	"lockstep/engine/schema"
	"lockstep/router/zones"
	"lockstep/txlog/system"
)

type replayFlags struct {
	form     cli.Format
	schema   string
	newZones bool
	at       uint64
	last     time.Duration
	examples int
	dir      string
	from     backupFlags
}

func replayCommand(a *cli.App) *cobra.Command {
	var f replayFlags
	c := &cobra.Command{
		Use:   "replay FILE",
		Short: "Replay a recording to verify it or to try a new schema",
		Long: `Execute a recording of a group's log on this machine and compare its digests. No node is
involved, so you don't have to trust the one that wrote the file.
"lockstep replay export" creates recordings.

With --schema the history runs twice: as recorded, and under the new schema. The report
shows the outcomes and messages that differ, and the rows, delayed calls and files that
differ at the end. Nothing is changed.

Exit codes: 0 all equal, 1 something differs or the file is damaged, 2 wrong usage.`,
		Example: `  lockstep replay export bank --out bank.lockstep
  lockstep replay bank.lockstep
  lockstep replay bank.lockstep --schema new.yaml`,
		Args: cobra.ExactArgs(1),
		RunE: a.Runs(func(cmd *cobra.Command, args []string) error {
			return replayFile(a, cmd, args[0], &f)
		}),
	}
	f.form.AddFlag(c)
	f.from.flags(c)
	c.Flags().StringVar(&f.schema, "schema", "", "rehearse the schema in a `FILE` or folder")
	c.Flags().BoolVar(&f.newZones, "update-time-zones", false, "with --schema: rehearse this program's rules for time_zones where they are newer")
	c.Flags().Uint64Var(&f.at, "at", 0, "with --schema: apply it after this `REVISION` (default: from the start)")
	c.Flags().DurationVar(&f.last, "last", 0, "with --schema: apply it this long before the end of the recording")
	c.Flags().IntVar(&f.examples, "examples", replay.DefaultExamples, "with --schema: how many of each kind of difference to show")
	c.Flags().StringVar(&f.dir, "dir", "", "`FOLDER` for temporary files, with room for twice the group's data (default: the system's)")
	c.AddCommand(replayExport(a))
	return c
}

// options checks the flags.
func (f *replayFlags) options(a *cli.App) (opt replay.Options, err error) {
	switch {
	case f.schema == "" && f.newZones:
		return opt, cli.Usagef("--update-time-zones needs --schema")
	case f.schema == "" && (f.at != 0 || f.last != 0):
		return opt, cli.Usagef("--at and --last need --schema")
	case f.at != 0 && f.last != 0:
		return opt, cli.Usagef("give --at or --last, not both")
	case f.last < 0:
		return opt, cli.Usagef("--last: must be positive, for example 10m")
	case f.examples < 0 || f.examples > replay.MaxExamples:
		return opt, cli.Usagef("--examples: must be from 0 to %d", replay.MaxExamples)
	}
	if f.schema != "" {
		opt.SchemaFile, opt.Zones = schemafile.Name(f.schema), func(doc, present *schema.Document) (*schema.Document, []schema.Problem) {
			if f.newZones {
				return zones.Attach(doc, present, zones.Outdated(present)...)
			}
			return zones.Attach(doc, present)
		}
		if opt.Schema, err = a.Schema(f.schema); err != nil {
			return opt, err
		}
	}
	opt.At, opt.Examples = f.at, f.examples
	if opt.Env, err = lang.NewEnv(); err != nil {
		return opt, fmt.Errorf("making the language's environment: %w", err)
	}
	return opt, nil
}

// replayed is the engine's report, with the file's name and size, and the speed.
type replayed struct {
	File      string  `json:"file"`
	Bytes     uint64  `json:"bytes"`
	Seconds   float64 `json:"seconds"`
	PerSecond float64 `json:"transactions_per_second"`
	*replay.Report
}

func replayFile(a *cli.App, cmd *cobra.Command, name string, f *replayFlags) error {
	opt, err := f.options(a)
	if err != nil {
		return err
	}
	files, err := f.from.find(cmd.Context(), name)
	if err != nil {
		return err
	}
	defer closeAll(files)
	if len(files) > 1 {
		return cli.Usagef("%s matches %d files: name one", name, len(files))
	}
	file := files[0]
	ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt)
	defer stop()
	whole, err := checkRecording(a, file)
	if err != nil {
		return err
	}
	if f.last > 0 {
		opt.FromMillis = max(whole.LastMillis-f.last.Milliseconds(), 1)
	}
	if opt.Dir, err = system.MkdirTemp(f.dir, "lockstep-replay-"); err != nil {
		return cli.Usagef("--dir: %w", err)
	}
	defer system.RemoveAll(opt.Dir)
	r, err := runReplay(ctx, a, file, whole.Bytes, opt)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	r.File = name
	doc, err := encodeJSON(r)
	if err != nil {
		return err
	}
	if r.Rehearsal != nil && a.ArrangesData() {
		orderRehearsal(r.Rehearsal, opt)
	}
	if err := a.Show(f.form, doc, func(w io.Writer) error { return replayText(w, r) }); err != nil {
		return err
	}
	return replayError(r)
}

func runReplay(ctx context.Context, a *cli.App, file io.Reader, size uint64, opt replay.Options) (*replayed, error) {
	opt.Progress = new(replay.Progress)
	began := time.Now()
	stop := a.Progress(func() string {
		n := opt.Progress.Transactions.Load()
		return fmt.Sprintf("%d%%, revision %d, %.0f transactions per second", 100*opt.Progress.Bytes.Load()/max(size, 1),
			opt.Progress.Revision.Load(), float64(n)/time.Since(began).Seconds())
	})
	report, err := replay.Run(ctx, file, opt)
	stop()
	if err != nil {
		if errors.Is(err, context.Canceled) {
			err = errors.New("interrupted")
		}
		return nil, err
	}
	r := &replayed{Bytes: size, Seconds: time.Since(began).Seconds(), Report: report}
	r.PerSecond = float64(report.Transactions) / r.Seconds
	return r, nil
}

// encodeJSON returns JSON without HTML escapes.
func encodeJSON(doc any) (json.RawMessage, error) {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(doc); err != nil {
		return nil, fmt.Errorf("writing the report: %w", err)
	}
	return b.Bytes(), nil
}

// replayError turns a report into an exit code.
func replayError(r *replayed) error {
	switch {
	case !r.Equal:
		return cli.Exit(cli.ExitRefused, errors.New("the replay differs from the recording: the file was altered, the copy that wrote it had diverged, or this version executes it differently"))
	case r.Rehearsal != nil && !r.Rehearsal.Equal:
		return cli.Exit(cli.ExitRefused, nil)
	}
	return nil
}
