package services

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync/atomic"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
)

// A request of topic append --file ends at one of these limits, which are well below the server's.
const (
	appendLines = 1000
	appendBytes = 256 << 10
)

// lineFormat is the hint for a file of bare values, an array, or indented JSON.
const lineFormat = `write one message per line, such as {"value": {"total": 30}, "key": "alice"}`

func topicAppend(a *cli.App) *cobra.Command {
	var (
		conn cli.Connection
		form cli.Format
		file string
		m    client.NewMessage
	)
	c := &cobra.Command{
		Use:   "append GROUP TOPIC [VALUE]",
		Short: "Append messages to a topic",
		Long: `Append one message, whose value is JSON, or a file with one message per line:

  {"value": {"total": 30}, "key": "alice", "id": "order-1042", "delay": "5m"}

Only the value is required. A file can have any length. It is sent in order, in several
requests; an error says which lines were appended. If the lines have ids, you can safely
send the whole file again.`,
		Example: `  lockstep topic append shop orders '{"id": "o1", "total": 30}' --message-key alice
  jq -c '{id, value: .}' orders.ndjson | lockstep topic append shop orders --file -`,
		Args: cobra.RangeArgs(2, 3),
		RunE: a.Runs(func(cmd *cobra.Command, args []string) error {
			switch {
			case (file == "") == (len(args) == 2):
				return cli.Usagef("give either a value or --file (- is standard input)")
			case file != "" && m != client.NewMessage{}:
				return cli.Usagef("--message-key, --id and --delay are for one value: put key, id and delay in the file's lines")
			case file == "" && !json.Valid([]byte(args[2])):
				return cli.Usagef(`the value must be JSON: write text as '"text"'`)
			}
			conn.NeedsMajority(cmd)
			cl, err := conn.Client()
			if err != nil {
				return err
			}
			defer cl.Close()
			var doc json.RawMessage
			if topic := cl.Topic(args[0], args[1]); file != "" {
				doc, err = appendFile(cmd.Context(), a, topic, file)
			} else {
				m.Value = json.RawMessage(args[2])
				doc, err = appendOne(cmd.Context(), a, topic, m)
			}
			if err != nil {
				return err
			}
			return a.Show(form, doc, func(w io.Writer) error { return cli.JSONTable(w, doc) })
		}),
	}
	conn.AddFlags(c)
	form.AddFlag(c)
	c.Flags().StringVarP(&file, "file", "f", "", "read one message per line from `FILE`; - is standard input")
	c.Flags().StringVarP(&m.Key, "message-key", "k", "", "messages with the same `KEY` are handled in order")
	c.Flags().StringVar(&m.ID, "id", "", "the message's id; repeating it appends nothing")
	c.Flags().DurationVar(&m.Delay, "delay", 0, "hide the message from consumers for this long")
	c.PreRunE = func(*cobra.Command, []string) error {
		if conn.Files.Key != "" && conn.Files.OrNamed(os.Getenv).Cert == "" {
			return errors.New("--key is the private key of --cert: for the message's key, use --message-key")
		}
		return nil
	}
	return c
}

func appendOne(ctx context.Context, a *cli.App, topic *client.Topic, m client.NewMessage) (json.RawMessage, error) {
	defer a.Waiting("appending")()
	result, err := topic.Append(ctx, m)
	return result.Raw, err
}

func appendFile(ctx context.Context, a *cli.App, topic *client.Topic, file string) (json.RawMessage, error) {
	in, err := a.OpenLines(file)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	var done atomic.Int64 // lines
	defer a.Progress(func() string { return fmt.Sprintf("%d lines appended", done.Load()) })()
	failed := func(err error) error {
		if p, ok := errors.AsType[*client.Problem](err); ok && p.Code == "malformed" {
			err = fmt.Errorf("%w\n%s", err, lineFormat)
		}
		if n := done.Load(); n > 0 {
			return fmt.Errorf("in the request whose line 1 is line %d of the input: %w\nlines 1 to %d were appended", n+1, err, n)
		}
		return err
	}
	var appended, duplicates int
	var send func(lines []byte, id string) error
	send = func(lines []byte, id string) error {
		if len(bytes.TrimSpace(lines)) > 0 {
			result, err := topic.AppendLines(ctx, lines, id)
			if first, rest := halves(lines); client.OverProxyLimit(err) && len(first) > 0 {
				// The id stays, so that the group refuses this half if an earlier attempt has appended all.
				if err := send(first, id); err != nil {
					return err
				}
				return send(rest, client.NewID())
			}
			if err != nil {
				return err
			}
			appended, duplicates = appended+result.Appended, duplicates+result.Duplicates
		}
		done.Add(int64(bytes.Count(lines, []byte("\n"))))
		return nil
	}
	batches := bufio.NewScanner(in)
	batches.Buffer(make([]byte, appendBytes), cli.MaxDocumentBytes)
	batches.Split(splitBatches)
	for batches.Scan() {
		// net/http may still read the body of a failed attempt when the scanner reuses its buffer.
		if err := send(bytes.Clone(batches.Bytes()), client.NewID()); err != nil {
			return nil, failed(err)
		}
	}
	if err := batches.Err(); err != nil {
		return nil, failed(fmt.Errorf("reading %s: %w", file, err))
	}
	return json.Marshal(map[string]int{"appended": appended, "duplicates": duplicates})
}

// halves divides lines by their number. first is empty if there is only one.
func halves(lines []byte) (first, rest []byte) {
	all := slices.Collect(bytes.Lines(lines))
	first = slices.Concat(all[:len(all)/2]...)
	return first, lines[len(first):]
}

// splitBatches returns the whole lines that have arrived, so a slow pipe's messages don't wait for
// later ones.
func splitBatches(data []byte, atEOF bool) (end int, batch []byte, _ error) {
	count := 0
	for line := range bytes.Lines(data) {
		if line[len(line)-1] != '\n' && !atEOF || count == appendLines || count > 0 && end+len(line) > appendBytes {
			break
		}
		end, count = end+len(line), count+1
		batch = data[:end]
	}
	return end, batch, nil
}
