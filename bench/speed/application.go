package speed

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"lockstep/bench/await"
	"lockstep/router/client"
)

// ApplicationCommand is the first argument with which a program must call Application.
const ApplicationCommand = "application"

// writeEvery is the pause between two writes of a holder, and of a former one.
const writeEvery = 10 * time.Millisecond

// applicationSchema records who wrote what, with its place and its time in the log.
const applicationSchema = `
tables:
  writes:
    columns:
      writer:   {type: string}
      number:   {type: int}
      epoch:    {type: int}
      revision: {type: int}
      time:     {type: timestamp}
    key: [writer, number]
procedures:
  write:
    params: {writer: string, number: int, epoch: int}
    steps:
      - insert:
          table: writes
          row: {writer: "params.writer", number: "params.number", epoch: "params.epoch", revision: "tx.revision", time: "tx.now"}
`

// write is a row of the table writes.
type write struct {
	Writer   string    `json:"writer"`
	Number   int       `json:"number"`
	Epoch    uint64    `json:"epoch"`
	Revision uint64    `json:"revision"`
	Time     time.Time `json:"time"`
}

// commitWrite writes one row. It has no expect_task step, so only the token fences it.
func commitWrite(ctx context.Context, c *client.Client, group, writer string, number int, epoch uint64) error {
	doc := fmt.Appendf(nil, `{"procedure": "write", "params": {"writer": %q, "number": %d, "epoch": %d}}`, writer, number, epoch)
	_, err := c.Transact(ctx, group, doc, writer+"-"+strconv.Itoa(number))
	return err
}

// instance is one process of the application. It is the first line of that process's file. One byte
// follows for each commit.
type instance struct {
	Writer    string
	Node      string
	Epoch     uint64
	Token     string
	Started   time.Time
	Committed time.Time // when it got its first answer

	commits int
}

// Application is the program that RunApplicationFailover deploys. It commits until it is stopped or
// fenced, and notes that in a file in the folder.
func Application(ctx context.Context, folder string) error {
	me := instance{Node: os.Getenv("LOCKSTEP_NODE"), Token: os.Getenv("LOCKSTEP_TOKEN"), Started: time.Now()}
	c, group, err := client.FromEnvironment()
	if err != nil {
		return err
	}
	defer c.Close()
	if me.Epoch, err = strconv.ParseUint(os.Getenv("LOCKSTEP_EPOCH"), 10, 64); err != nil {
		return fmt.Errorf("LOCKSTEP_EPOCH: %w", err)
	}
	me.Writer = fmt.Sprintf("holder-%d-%d", me.Epoch, os.Getpid())
	notes, err := os.OpenFile(filepath.Join(folder, me.Writer), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer notes.Close()
	for number := 0; err == nil; number++ {
		if err = commitWrite(ctx, c, group, me.Writer, number, me.Epoch); err == nil && number == 0 {
			me.Committed = time.Now()
			err = json.NewEncoder(notes).Encode(me)
		}
		if err == nil {
			_, err = notes.WriteString(".")
		}
		if !await.Sleep(ctx, writeEvery) {
			return nil
		}
	}
	return err
}

// readInstances returns the processes of the application that have committed.
func readInstances(folder string) (all []instance, err error) {
	entries, err := os.ReadDir(folder)
	for _, e := range entries {
		text, failed := os.ReadFile(filepath.Join(folder, e.Name()))
		if line, commits, whole := bytes.Cut(text, []byte("\n")); whole {
			one := instance{commits: len(commits)}
			failed = json.Unmarshal(line, &one)
			all = append(all, one)
		}
		err = errors.Join(err, failed)
	}
	return all, err
}
