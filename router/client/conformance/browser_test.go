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
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"lockstep/router/client"
	"lockstep/txlog/testkit/ports"
	"lockstep/txlog/testkit/wait"
)

var exampleShot = flag.String("example.shot", "", "a `file` for a screenshot of the example page")

// The example page of the TypeScript client follows a cluster of another origin with sessions.
func TestTheExamplePageInABrowser(t *testing.T) {
	port, err := ports.Take()
	if err != nil {
		t.Fatal(err)
	}
	origin := "http://" + net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
	c := startCluster(t, clusterOptions{Nodes: 3, Env: []string{"LOCKSTEP_CORS_ORIGINS=" + origin}})
	c.requireTokens(t)
	admin := c.client(t)
	call := func(procedure, params string) {
		t.Helper()
		doc := fmt.Appendf(nil, `{"procedure": %q, "params": %s}`, procedure, params)
		if _, err := admin.Transact(t.Context(), c.Group, doc, ""); err != nil {
			t.Fatal(err)
		}
	}
	const transfer = `{"from": "alice", "to": "bob", "amount": 10}`
	call("open", `{"id": "alice", "owner": "Alice", "balance": 100}`)
	call("open", `{"id": "bob", "owner": "Bob", "balance": 0}`)
	serveExample(t, append(c.env(), "PORT="+strconv.Itoa(port), "SESSION_MS=3000"))

	p := openPage(t, origin)
	p.seesBalance("alice", "100")

	// The page has used only its first server so far, so the feed comes from there.
	call("transfer", transfer)
	p.seesBalance("bob", "10")
	c.kill(t, 0)
	call("transfer", transfer)
	p.seesBalance("bob", "20")

	// The page asks for a session only after the cluster has refused the previous one.
	p.evaluate(`performance.clearResourceTimings()`)
	p.waits(`performance.getEntriesByName(location.origin + "/session").length > 0`)
	call("transfer", transfer)
	p.seesBalance("bob", "30")
	p.waits(`document.querySelectorAll("#events li").length === 3`) // no event was missed or repeated

	p.evaluate(`document.querySelector("#write").click()`)
	p.waits(`document.querySelector("#refusal").textContent.startsWith("forbidden")`)
	if *exampleShot != "" {
		p.screenshot(*exampleShot)
	}

	call("open", `{"id": "carol", "owner": "<img src=x>", "balance": 9007199254740993}`)
	p.seesBalance("carol", "9,007,199,254,740,993")
	p.waits(`document.querySelector("#accounts").textContent.includes("<img src=x>") && !document.querySelector("[data-id=visitor]")`)
	p.loadsImages(c)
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

// serveExample runs the example's server until the test ends. The client must have been built.
func serveExample(t *testing.T, env []string) {
	t.Helper()
	server := exec.Command("node", repository(t, "router", "client", "typescript", "example", "server.mjs"))
	server.Env, server.Stderr = env, os.Stderr
	out, err := server.StdoutPipe()
	if err == nil {
		err = server.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = server.Process.Kill() // it may have ended already
		_ = server.Wait()         // it was killed
	})
	listening := make(chan bool, 1)
	go func() { listening <- bufio.NewScanner(out).Scan() }()
	if !wait.For(t, "the example's server", listening) {
		t.Fatal("the example's server has ended: run npm ci in router/client/typescript")
	}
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
	ctx, closeTab := chromedp.NewContext(ctx)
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

// waits waits until a JavaScript condition is true.
func (p *browserPage) waits(condition string) {
	p.t.Helper()
	p.do(condition, func(ctx context.Context) error {
		_, err := chromedp.Run(ctx, chromedp.Poll[bool](condition, chromedp.WithPollingInterval(30*time.Millisecond), chromedp.WithPollingTimeout(0)))
		return err
	})
}

func (p *browserPage) seesBalance(account, balance string) {
	p.t.Helper()
	p.waits(fmt.Sprintf(`document.querySelector("[data-id=%s] b")?.textContent === %q`, account, balance))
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
