//go:build clients

package conformance

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"lockstep/txlog/testkit/wait"
)

// generators has a folder with programs for each generator, and the files that they share.
const generators = "testdata/generators"

// The last commands for a TypeScript generator.
const compileAndRun = `
	node_modules/.bin/tsc
	node --test dist/api.test.js dist/group.test.js`

// Code that is generated from a node's descriptions compiles strictly, and works with that node.
func TestGenerators(t *testing.T) {
	t.Parallel()
	modules := repository(t, "router/client/conformance", generators, "node_modules")
	if _, err := os.Stat(modules); err != nil {
		t.Fatalf("%v: run npm ci in %s", err, filepath.Dir(modules))
	}
	schema, err := os.ReadFile(filepath.Join(generators, "schema.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	c := startCluster(t, clusterOptions{})
	c.requireTokens(t)
	for name, commands := range map[string]string{
		"openapi-typescript": `
			node_modules/.bin/openapi-typescript api.yaml -o generated/api.ts
			node_modules/.bin/openapi-typescript group.yaml -o generated/group.ts` + compileAndRun,
		"orval": `
			node_modules/.bin/orval --fail-on-warnings` + compileAndRun,
		"hey-api": `
			node_modules/.bin/openapi-ts -i ./api.yaml ./group.yaml -o generated/api generated/group` + compileAndRun,
		// Without optimization (-N), the large generated package compiles faster.
		"oapi-codegen": `
			go tool oapi-codegen -generate types,client -package api -o generated/api/api.go api.yaml
			go tool oapi-codegen -generate types,client -package group -o generated/group/group.go group.yaml
			go run -gcflags=generators/...=-N .`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.createGroup(t, name, string(schema))
			dir := generatorProject(t, name, modules)
			saveDescription(t, c, "/openapi.yaml", filepath.Join(dir, "api.yaml"))
			saveDescription(t, c, "/v1/groups/"+name+"/openapi.yaml", filepath.Join(dir, "group.yaml"))
			for line := range strings.Lines(strings.TrimSpace(commands)) {
				runInProject(t, dir, append(c.env(), "LOCKSTEP_GROUP="+name), strings.Fields(line))
			}
		})
	}
}

// generatorProject returns a temporary folder with a generator's programs.
func generatorProject(t *testing.T, name, modules string) string {
	t.Helper()
	dir := t.TempDir()
	err := errors.Join(os.CopyFS(dir, os.DirFS(filepath.Join(generators, name))), os.Symlink(modules, filepath.Join(dir, "node_modules")))
	for _, shared := range []string{"package.json", "tsconfig.json", "settings.ts"} {
		text, readErr := os.ReadFile(filepath.Join(generators, shared))
		err = errors.Join(err, readErr, os.WriteFile(filepath.Join(dir, shared), text, 0o600))
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func saveDescription(t *testing.T, c *cluster, path, file string) {
	t.Helper()
	rq, err := http.NewRequestWithContext(t.Context(), http.MethodGet, c.urls()[0]+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	rq.Header.Set("Authorization", "Bearer "+c.Token)
	rq.Close = true // an idle connection would leave goroutines
	rs, err := (&http.Client{Timeout: wait.Patience}).Do(rq)
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(rs.Body)
	if err = errors.Join(err, rs.Body.Close(), os.WriteFile(file, text, 0o600)); err != nil {
		t.Fatal(err)
	}
	if rs.StatusCode != http.StatusOK {
		t.Fatalf("GET %s: %s %s", path, rs.Status, text)
	}
}

func runInProject(t *testing.T, dir string, env, command []string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*wait.Patience) // Go may have to build oapi-codegen
	defer cancel()
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Dir, cmd.Env, cmd.WaitDelay = dir, env, wait.Patience
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", strings.Join(command, " "), err, out)
	}
}
