//go:build clients

package conformance

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"

	"lockstep/router/client"
	"lockstep/txlog/testkit/ports"
	"lockstep/txlog/testkit/wait"
)

var exampleShot = flag.String("example.shot", "", "a `file` for a screenshot of the example page")

// In the example application, users of two tenants see only their own notes, live, while nodes are killed.
func TestTheExamplePageInABrowser(t *testing.T) {
	port, err := ports.Take()
	if err != nil {
		t.Fatal(err)
	}
	origin := "http://" + net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
	c := startCluster(t, clusterOptions{Nodes: 3, Group: "team", Schema: textOfFile(t, exampleFile(t, "schema.yaml")),
		Env: []string{"LOCKSTEP_CORS_ORIGINS=" + origin}})
	c.requireTokens(t)
	c.lockstep(t, "role", "apply", exampleFile(t, "member.yaml"))
	admin := c.client(t)
	run := func(body string) {
		t.Helper()
		if _, err := admin.Transact(t.Context(), c.Group, fmt.Appendf(nil, `{"body": %q}`, body), ""); err != nil {
			t.Fatal(err)
		}
	}
	run("insert members {tenant: 'acme', user: 'ann'}\ninsert members {tenant: 'bolt', user: 'bob'}")

	// The pages ask the primary first, so its death also breaks their polls.
	first, urls := primaryOf(t, c, admin), c.urls()
	env := append(os.Environ(), "PORT="+strconv.Itoa(port), "LOCKSTEP_TOKEN="+c.createToken(t, "web", "member"),
		"LOCKSTEP_SERVER="+strings.Join(slices.Concat(urls[first:], urls[:first]), ","))
	stopServer := serveExample(t, append(env, "SESSION_MS=5000"))
	ann := openPage(t, origin)
	bob := ann.openPrivately(origin)
	ann.signsIn("ann")
	bob.signsIn("bob")
	both := []*browserPage{ann, bob}

	// The short sessions expire. Their successors last, so that a slow machine can't outwait them.
	stopServer()
	for _, p := range both {
		p.evaluate(`performance.clearResourceTimings(), performance.setResourceTimingBufferSize(1e6)`)
	}
	serveExample(t, env)
	for _, p := range both {
		p.waits(`performance.getEntriesByName(location.origin + "/session").some(entry => entry.responseStatus === 200)`)
	}

	const nails, markup = "Order more nails", "<img src=x> stays text"
	ann.adds(nails)
	bob.adds(markup)
	ann.sees("live", nails)
	bob.sees("live", markup)
	bob.triesTenant("acme", `[{"tenant":"bolt"}] forbidden`)
	ann.triesTenant("bolt", `[{"tenant":"acme"}] forbidden`)

	primary := primaryOf(t, c, admin)
	c.kill(t, primary)
	const venue, invoice, lunch = "Book the venue", "Send the invoice", "Lunch is at noon"
	ann.adds(venue)
	bob.adds(invoice)
	ann.sees("live", venue, nails)
	bob.sees("live", invoice, markup)
	run("insert notes {tenant: 'acme', written: tx.now, id: 'a', author: 'amy', text: '" + lunch + "'}")
	ann.sees("live", lunch, venue, nails)
	bob.sees("live", invoice, markup)
	if *exampleShot != "" {
		ann.screenshot(*exampleShot)
	}

	// Without a majority the pages warn, and keep what they have.
	c.kill(t, (primary+1)%len(c.Nodes))
	ann.sees("unreachable", lunch, venue, nails)
	bob.sees("unreachable", invoice, markup)
	c.restart(t, primary)
	ann.sees("live", lunch, venue, nails)

	run("delete members['acme', 'ann']")
	ann.sees("removed")
	ann.triesTenant("acme", `[] forbidden`)
	bob.adds(lunch)
	bob.sees("live", lunch, invoice, markup)

	c.restart(t, (primary+1)%len(c.Nodes))
	bob.loadsImages(c)
}

// The recipe shows the example's own schema and role.
func TestTheRecipeForBrowsersIsTheExample(t *testing.T) {
	page := textOfFile(t, "../../docs/browsers.md")
	for _, name := range []string{"schema.yaml", "member.yaml"} {
		_, text, _ := strings.Cut(textOfFile(t, exampleFile(t, name)), "\n") // the first line is a comment
		if !strings.Contains(page, "```yaml\n"+text+"```") {
			t.Errorf("browsers.md differs from the example's %s", name)
		}
	}
}

func exampleFile(t *testing.T, name string) string {
	return repository(t, "router", "client", "typescript", "example", name)
}

func (p *browserPage) signsIn(user string) {
	p.t.Helper()
	p.waits(`!document.querySelector("#sign-in").hidden`)
	p.evaluate(fmt.Sprintf(`document.querySelector("[formaction='/sign-in/%s']").click()`, user))
	p.sees("live")
}

// adds sends a note with the form, and doesn't wait for the answer.
func (p *browserPage) adds(note string) {
	p.t.Helper()
	p.waits(`!document.querySelector("#text").readOnly`)
	p.evaluate(fmt.Sprintf(`document.querySelector("#text").value = %q, document.querySelector("#add button").click()`, note))
}

// sees waits until the page is in a state and has exactly these notes.
func (p *browserPage) sees(state string, notes ...string) {
	p.t.Helper()
	p.waits(fmt.Sprintf(`document.body.dataset.state === %q &&
		Array.from(document.querySelectorAll("#notes span"), note => note.textContent).join("|") === %q`, state, strings.Join(notes, "|")))
}

// triesTenant uses the user's session without the page's queries: it lists the tenants of all notes, and adds a note to one.
func (p *browserPage) triesTenant(tenant, want string) {
	p.t.Helper()
	p.evaluate(fmt.Sprintf(`window.tried = "", (async () => {
		const {Client} = await import("/dist/index.js");
		const ask = async (method, path) => (await fetch(path, {method})).json();
		const team = new Client({servers: (await ask("GET", "/me")).servers, token: (await ask("POST", "/session")).token}).group("team");
		const {rows} = await team.sql("select distinct tenant from notes");
		return JSON.stringify(rows) + " " + await team.call("add", {tenant: %q, text: "stray"}).then(() => "committed", error => error.code);
	})().catch(String).then(result => window.tried = result)`, tenant))
	p.waits(`window.tried`)
	p.do("trying the tenant "+tenant, func(ctx context.Context) error {
		got, err := chromedp.Run(ctx, chromedp.Evaluate[string]("window.tried"))
		if err == nil && got != want {
			err = fmt.Errorf("got %s, want %s", got, want)
		}
		return err
	})
}

// loadsImages embeds a file as the manual shows. An image has no Origin, and may have no Referer.
func (p *browserPage) loadsImages(c *cluster) {
	const logo = `<svg xmlns="http://www.w3.org/2000/svg" width="7" height="7"/>`
	admin := c.client(p.t)
	if _, err := admin.Files(c.Group).Put(p.ctx, "logo.svg", strings.NewReader(logo), client.PutFileOptions{Type: "image/svg+xml"}); err != nil {
		p.t.Fatal(err)
	}
	session, err := admin.Session(p.ctx, client.SessionOptions{Role: "reader"})
	if err != nil {
		p.t.Fatal(err)
	}
	for _, policy := range []string{"", "no-referrer"} {
		address := fmt.Sprintf("http://%s/v1/groups/%s/files/logo.svg?_=%s&access_token=%s", c.Nodes[1].HTTP, c.Group, policy, session.Token)
		p.evaluate(fmt.Sprintf(`window.logo = Object.assign(new Image(), {referrerPolicy: %q, src: %q})`, policy, address))
		p.waits(`logo.complete`) // also after a refusal
		p.do(fmt.Sprintf("loading an image with the referrer policy %q", policy), func(ctx context.Context) error {
			width, err := chromedp.Run(ctx, chromedp.Evaluate[int]("logo.naturalWidth"))
			if err == nil && width != 7 {
				err = fmt.Errorf("its width is %d, not 7", width)
			}
			return err
		})
	}
}

// serveExample runs the example's server until stop is called or the test ends. The client must have been built.
func serveExample(t *testing.T, env []string) (stop func()) {
	t.Helper()
	server := exec.Command("node", exampleFile(t, "server.mjs"))
	server.Env, server.Stderr = env, os.Stderr
	out, err := server.StdoutPipe()
	if err == nil {
		err = server.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	stop = sync.OnceFunc(func() {
		_ = server.Process.Kill() // it may have ended already
		_ = server.Wait()         // it was killed
	})
	t.Cleanup(stop)
	listening := make(chan bool, 1)
	go func() { listening <- bufio.NewScanner(out).Scan() }()
	if !wait.For(t, "the example's server", listening) {
		t.Fatal("the example's server has ended: run npm ci in router/client/typescript")
	}
	return stop
}

// browserPage is a tab of headless Chromium.
type browserPage struct {
	t   *testing.T
	ctx context.Context
}

func openPage(t *testing.T, address string) *browserPage {
	t.Helper()
	ctx, stop := chromedp.NewExecAllocator(context.Background(), append(chromedp.DefaultExecAllocatorOptions[:],
		// The browser may contact only this machine.
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"),
		chromedp.Flag("disable-component-update", true), chromedp.Flag("disable-quic", true),
		chromedp.WSURLReadTimeout(wait.Patience))...)
	t.Cleanup(stop)
	return openTab(ctx, t, address)
}

// openPrivately opens a page in the same browser, but with cookies of its own.
func (p *browserPage) openPrivately(address string) *browserPage {
	p.t.Helper()
	return openTab(p.ctx, p.t, address, chromedp.WithNewBrowserContext())
}

func openTab(ctx context.Context, t *testing.T, address string, options ...chromedp.ContextOption) *browserPage {
	t.Helper()
	ctx, closeTab := chromedp.NewContext(ctx, options...)
	t.Cleanup(closeTab)
	if err := chromedp.Do(ctx); err != nil { // the browser ends with the context that starts it
		t.Fatalf("starting Chromium (apt-get install chromium): %v", err)
	}
	p := &browserPage{t, ctx}
	p.do("opening "+address, func(ctx context.Context) error {
		return chromedp.Do(ctx, chromedp.EmulateViewport(1100, 560), chromedp.Navigate(address))
	})
	return p
}

func (p *browserPage) do(what string, step func(context.Context) error) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, wait.Patience)
	defer cancel()
	if err := step(ctx); err != nil {
		shown, _ := chromedp.Run(p.ctx, chromedp.Evaluate[string]("document.body.innerText")) // only for the message
		p.t.Fatalf("%s: %v; the page says\n%s", what, err, shown)
	}
}

func (p *browserPage) evaluate(script string) {
	p.t.Helper()
	p.do(script, func(ctx context.Context) error {
		_, err := chromedp.Run(ctx, chromedp.Evaluate[any]("void ("+script+")"))
		return err
	})
}

// waits waits until a JavaScript condition is true. Unlike chromedp.Poll, it outlasts a navigation.
func (p *browserPage) waits(condition string) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, 2*wait.Patience)
	defer cancel()
	wait.Until(p.t, condition, func() (string, bool) {
		shown, err := chromedp.Run(ctx, chromedp.Evaluate[string]("("+condition+`) ? "" : "the page says " + document.body.innerText`))
		if err != nil {
			return err.Error(), false
		}
		return shown, shown == ""
	})
}

func (p *browserPage) screenshot(file string) {
	p.t.Helper()
	p.do("taking a screenshot", func(ctx context.Context) error {
		image, err := chromedp.Run(ctx, chromedp.CaptureScreenshot())
		if err != nil {
			return err
		}
		return os.WriteFile(file, image, 0o600)
	})
}
