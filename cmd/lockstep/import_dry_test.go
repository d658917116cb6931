package main

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"lockstep/router/client"
)

// The inputs have several batches, with trees, cycles, orphans, and repeated keys and unique values.
func TestSlowADryRunCountsLikeTheImport(t *testing.T) {
	t.Parallel()
	const rows, document = 1000, `tables: {t: {key: [id], indexes: {by_mail: {columns: [mail], unique: true}},
  columns: {id: {type: int}, up: {type: int, optional: true, references: t}, mail: {type: int, optional: true}}}}`
	_, info := startDev(t, "--nodes", "1", "--copies", "1", "--data", t.TempDir(), "--port", fmt.Sprint(freePort(t, 1)))
	type counts struct {
		client.ImportCounts
		Rejected int
	}
	for seed := range uint64(4) {
		rng, group, flawed := rand.New(rand.NewPCG(seed, 1)), fmt.Sprint("g", seed), seed > 0
		run := func(input string, args ...string) (c counts) {
			var out, said strings.Builder
			cmd := exec.CommandContext(t.Context(), "lockstep", append(args, "--server", addresses(info), "-o", "json")...)
			cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(input), &out, &said
			if cmd.Run() != nil || json.Unmarshal([]byte(out.String()), &c) != nil {
				t.Fatalf("seed %d, %v: %s%s", seed, args, &out, &said)
			}
			return c
		}
		run("", "group", "create", group, "--copies", "1")
		run(document, "schema", "apply", group, "-")
		input := "id,up,mail\n"
		for _, id := range rng.Perm(rows) {
			up, mail := id/10*10+rng.IntN(10), id
			switch n := rng.IntN(100); {
			case !flawed:
			case n == 0:
				up = -1
			case n == 1:
				mail = rng.IntN(rows)
			case n == 2:
				id = rng.IntN(rows)
			}
			input += fmt.Sprintf("%d,%d,%d\n", id, up, mail)
		}
		if flawed {
			run("id\n5\n500\n900\n", "import", group, "t", "-")
		}
		args := append([]string{"import", group, "t", "-", "--rejects", filepath.Join(t.TempDir(), "bad.csv")}, [][]string{nil, {"--upsert"}, {"--skip-existing"}}[seed%3]...)
		if dry, got := run(input, append(args, "--dry-run")...), run(input, args...); dry != got || flawed != (got.Inserted < rows) {
			t.Errorf("seed %d: the dry run has %+v, and the import %+v", seed, dry, got)
		}
	}
}
