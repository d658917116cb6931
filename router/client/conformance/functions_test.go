//go:build clients

package conformance

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"lockstep/router/client"
	"lockstep/txlog/testkit/wait"
)

// Four programs run 16 functions each that read and increment one row. All succeed, although the primary is killed.
func TestFunctionsOfFourProgramsIncrementOneRow(t *testing.T) {
	const callers, each = 16, 2
	c := startCluster(t, clusterOptions{Nodes: 3, Group: "counting", Schema: countingSchema})
	cl := c.client(t)
	c.lockstep(t, "sql", c.Group, "--write", "insert into counts (key, count) values ('one', 0)")
	typescript, python := []string{"node", "../typescript/test/counting.mjs"}, []string{"python3", "../python/tests/counting.py"}
	printed := make([][]byte, 4)
	var programs sync.WaitGroup
	defer programs.Wait()
	for i, command := range [][]string{typescript, python, typescript, python} {
		programs.Go(func() {
			cmd := exec.CommandContext(t.Context(), command[0], command[1], c.servers(), c.Group, strconv.Itoa(callers), strconv.Itoa(each))
			cmd.Env = c.env()
			var complaints strings.Builder
			cmd.Stderr = &complaints
			var err error
			if printed[i], err = cmd.Output(); err != nil {
				t.Errorf("%s: %v\n%s", command[1], err, &complaints)
			}
		})
	}
	count := func() int {
		var rows []struct{ Count int }
		if _, err := cl.Select(t.Context(), c.Group, &rows, client.Statement{SQL: "select count from counts"}, client.SQLOptions{}); err != nil {
			t.Fatal(err)
		}
		return rows[0].Count
	}
	wait.Until(t, "the first commits", func() (int, bool) { n := count(); return n, n >= callers })
	c.kill(t, primaryOf(t, c, cl))
	programs.Wait()

	var got, want []string
	for n := range len(printed) * callers * each {
		want = append(want, fmt.Sprintf("%03d", n+1))
	}
	for _, out := range printed {
		got = append(got, strings.Fields(string(out))...)
	}
	if slices.Sort(got); !slices.Equal(got, want) || count() != len(want) {
		t.Errorf("the row has %d, and the functions have returned %v", count(), got)
	}
}

// Generated tables compile and work with both versions of Drizzle, in a zone that is far from UTC.
func TestDrizzleWithGeneratedTables(t *testing.T) {
	const file = "testdata/drizzle/schema.yaml"
	c := startCluster(t, clusterOptions{Group: "drizzle", Schema: textOfFile(t, file)})
	c.createGroup(t, "drizzle-1", textOfFile(t, file))
	for lang, module := range map[string]string{"drizzle": "drizzle-orm", "drizzle-1": "drizzle-orm-1"} {
		t.Run(lang, func(t *testing.T) {
			p := newTypedProject(t, c, "app")
			p.env = append(p.env, "TZ=Pacific/Chatham")
			p.useDrizzle(module)
			types := func(args ...string) {
				p.run(append([]string{lockstepBin(t), "schema", "types", "--lang", lang}, args...)...)
			}
			types(lang, "--out", "tables.ts")
			types("--file", repository(t, "cmd/lockstep/typegen/testdata/awkward.yaml"), "--out", "awkward.ts")
			types("--file", schemaFile(t, compiledSchemas["words"]), "--out", "words.ts")
			p.write("version.ts", textOfFile(t, "testdata/drizzle/"+lang+".ts"))
			p.write("main.ts", textOfFile(t, "testdata/drizzle/main.ts"))
			p.tsc("main.ts")
			if out := p.run("node", "main.js", lang); out != "ok\n" {
				t.Errorf("the program printed %q", out)
			}
		})
	}
}

// useDrizzle installs a version of Drizzle. The client is copied, because a link would find its own version.
func (p *typedProject) useDrizzle(module string) {
	p.Helper()
	source, modules := repository(p, "router/client/typescript"), filepath.Join(p.dir, "node_modules")
	own := filepath.Join(modules, "lockstep-client")
	for _, err := range []error{
		os.Remove(own),
		os.CopyFS(filepath.Join(own, "dist"), os.DirFS(filepath.Join(source, "dist"))),
		os.Symlink(filepath.Join(source, "node_modules", module), filepath.Join(modules, "drizzle-orm")),
	} {
		if err != nil {
			p.Fatal(err)
		}
	}
	p.write("node_modules/lockstep-client/package.json", textOfFile(p.T, filepath.Join(source, "package.json")))
}
