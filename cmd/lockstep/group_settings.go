package main

import (
	"encoding/json"
	"io"
	"strings"

	"github.com/spf13/cobra"
)

func groupSettings(a *app) *cobra.Command {
	var (
		conn connection
		form format
	)
	c := &cobra.Command{
		Use:   "settings GROUP [KEY=VALUE]...",
		Short: "Show a group's settings, or change some of them",
		Long: `Show all settings of a group, or change those that are given and leave the rest. An
empty value resets a setting to its default. A value that is JSON (a number, a
list) is taken as it is, anything else as text.

  heartbeat, heartbeat_timeout   a node is suspect after one timeout of silence,
  heartbeat_retries              and unavailable after this many timeouts
  last_copy, replace_after       serve: witnesses replace copies that stay down
  key_retention                  how long clients' keys are kept
  timers_per_second              the most delayed calls and runs of schedules
  file_quota, file_folders       the space for files; quota and retention by folder
  update_windows                 when updates or heavy queries are refused`,
		Example: `  lockstep group settings bank
  lockstep group settings bank heartbeat=50ms heartbeat_retries=5 key_retention=7d
  lockstep group settings bank file_quota=10GiB 'file_folders={"logs": {"quota": "1GiB", "retain": "30d"}}'
  lockstep group settings bank 'update_windows=[{"deny": "updates", "days": "sun", "from": "02:00", "to": "04:00"}]'`,
		Args: cobra.MinimumNArgs(1),
		RunE: a.runs(func(cmd *cobra.Command, args []string) error {
			change, err := settingsOf(args[1:])
			if err != nil {
				return err
			}
			conn.needsMajority(cmd)
			ctx, cl, release, err := conn.open(cmd)
			if err != nil {
				return err
			}
			defer release()
			stop := a.waiting("asking " + cl.Servers()[0])
			var doc json.RawMessage
			if change == nil {
				doc, err = cl.GroupSettings(ctx, args[0])
			} else {
				doc, err = cl.PutGroupSettings(ctx, args[0], change)
			}
			stop()
			if err != nil {
				return err
			}
			return a.show(form, doc, func(w io.Writer) error { return jsonTable(w, doc) })
		}),
	}
	conn.flags(c)
	form.flag(c)
	return c
}

// settingsOf converts arguments to a change of settings, or nil if there are none.
func settingsOf(args []string) (json.RawMessage, error) {
	if len(args) == 0 {
		return nil, nil
	}
	change := map[string]any{}
	for _, arg := range args {
		key, value, ok := strings.Cut(arg, "=")
		if !ok || key == "" {
			return nil, usagef("%q: write KEY=VALUE", arg)
		}
		switch {
		case value == "":
			change[key] = nil
		case json.Valid([]byte(value)):
			change[key] = json.RawMessage(value)
		default:
			change[key] = value
		}
	}
	return json.Marshal(change)
}
