//go:build clients

package conformance

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"lockstep/txlog/testkit/ports"
	"lockstep/txlog/testkit/wait"
)

const guidePage = "../../docs/developing.md"

// The guide's programs sell tickets, with its schema and its commands.
func TestTheProgramsInTheGuide(t *testing.T) {
	t.Parallel()
	for lang, check := range map[string]func(*typedProject){"python": checkGuideScript, "ts": checkGuideServer} {
		t.Run(lang, func(t *testing.T) {
			t.Parallel()
			schema := fromPage(t, guidePage, "(?s)<!-- file: schema.yaml -->\n```yaml\n(.*?)```")
			c := startCluster(t, clusterOptions{Group: "app", Schema: schema})
			p := newTypedProject(t, c, "tickets")
			p.write("schema.yaml", schema)
			p.lockstepOfGuide(`tx app add_concert .*`)
			p.lockstepOfGuide(`schema types --file schema.yaml --lang ` + lang + ` .*`)
			p.write(fromPage(t, guidePage, "as `(\\S+)`.*\n\n```"+lang+"\n"), fromPage(t, guidePage, "(?s)```"+lang+"\n(.*?)```"))
			check(p)
		})
	}
}

// lockstepOfGuide runs the guide's command whose arguments match a pattern.
func (p *typedProject) lockstepOfGuide(pattern string) {
	p.Helper()
	arguments := fromPage(p.T, guidePage, `(?m)^lockstep (`+pattern+`)$`)
	p.run(append([]string{lockstepBin(p)}, strings.Fields(arguments)...)...)
}

// commandOfGuide returns the command in the guide's text that begins with a program's name.
func commandOfGuide(t *testing.T, program string) []string {
	t.Helper()
	return strings.Fields(fromPage(t, guidePage, "`("+program+" [^`]+)`"))
}

func checkGuideScript(p *typedProject) {
	for _, run := range []string{"first", "second"} { // both have the same id, so they buy one seat
		if got, want := p.run(commandOfGuide(p.T, "python3")...), "25.00\njazz 99\n"; got != want {
			p.Errorf("the %s run printed\n%swant\n%s", run, got, want)
		}
	}
}

func checkGuideServer(p *typedProject) {
	p.run(lockstepBin(p), "tx", "app", "add_concert", "id=full", "seats:=0", "price=10.00")
	p.dir = filepath.Join(p.dir, "site")

	// Only the port differs from the page, because that one may be in use.
	port, err := ports.Take()
	if err != nil {
		p.Fatal(err)
	}
	shown := fromPage(p.T, guidePage, `server\.listen\((\d+), "127\.0\.0\.1"\)`)
	p.write("main.ts", strings.Replace(textOfFile(p.T, filepath.Join(p.dir, "main.ts")), "listen("+shown, fmt.Sprint("listen(", port), 1))
	compile := commandOfGuide(p.T, "npx tsc")
	p.run(append([]string{repository(p, "router/client/typescript/node_modules/.bin/tsc")}, compile[2:]...)...)

	command := commandOfGuide(p.T, "node")
	server := exec.CommandContext(p.Context(), command[0], command[1:]...)
	server.Dir, server.Env, server.Stderr = p.dir, p.env, p.Output()
	if err := server.Start(); err != nil {
		p.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- server.Wait(); close(ended) }()
	p.Cleanup(func() { <-ended })

	base := "http://" + ports.Address(port)
	wait.Until(p, "a healthy server", func() (string, bool) {
		got := answerTo(http.MethodGet, base+"/health", "")
		return got, got == "200 ok\n"
	})
	buy := fromPage(p.T, guidePage, "`curl -X POST 127\\.0\\.0\\.1:"+shown+"(/\\S+)`")
	for _, test := range []struct{ path, key, want string }{
		{buy, "", "200 Order 1 costs 25.00.\n"},
		{buy, "cart-18", "200 Order 2 costs 25.00.\n"},
		{buy, "cart-18", "200 Order 2 costs 25.00.\n"},
		{"/buy/full/di", "", "409 Sorry, no seats are left.\n"},
		{"/buy/opera/di", "", "409 not_found\n"},
		{"/buy/jazz", "", "404 no such page\n"},
	} {
		if got := answerTo(http.MethodPost, base+test.path, test.key); got != test.want {
			p.Errorf("POST %s with the key %q: got %q, want %q", test.path, test.key, got, test.want)
		}
	}
	if err := errors.Join(server.Process.Signal(syscall.SIGTERM), wait.For(p, "the server's end", ended)); err != nil {
		p.Errorf("after SIGTERM: %v", err)
	}
}

// answerTo returns the status and the body of an answer, or else the error.
func answerTo(method, url, key string) string {
	rq, err := http.NewRequest(method, url, nil)
	if err != nil {
		return err.Error()
	}
	if key != "" {
		rq.Header.Set("Idempotency-Key", key)
	}
	rq.Close = true // an idle connection would leave goroutines
	rs, err := (&http.Client{Timeout: wait.Patience}).Do(rq)
	if err != nil {
		return err.Error()
	}
	body, err := io.ReadAll(rs.Body)
	if err = errors.Join(err, rs.Body.Close()); err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%d %s", rs.StatusCode, body)
}
