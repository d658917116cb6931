package main

import (
	"io"
	"strings"
	"testing"

	"github.com/creack/pty"
)

// saysNot is like says, and checks that the output lacks a text.
func saysNot(t *testing.T, line, unwanted string, want ...string) {
	t.Helper()
	if got := says(t, line, want...); strings.Contains(got, unwanted) {
		t.Errorf("%s: don't want %q in\n%s", line, unwanted, got)
	}
}

func TestAdviceForANewUser(t *testing.T) {
	dir := t.TempDir()
	info := startOneNode(t, "--group", "clinic", "--schema", writeFileIn(t, dir, "schema.yaml", clinicSchema))
	t.Setenv("LOCKSTEP_SERVER", addresses(info))
	t.Setenv("LOCKSTEP_TOKEN", strings.TrimSpace(must(t, "auth", "enable")))
	as := func(args ...string) string {
		return "|--token=" + strings.TrimSpace(must(t, append([]string{"token", "create"}, args...)...))
	}
	shop := as("shop", "--role", "writer")

	t.Run("another caller's id", func(t *testing.T) {
		says(t, "tx|clinic|dismiss|--id=pay-9"+shop, "committed")
		says(t, "tx|clinic|--outcome=pay-9", "this id of the caller admin", "another caller's id is another transaction", "\nOnly its sender", "add --owner NAME")
		says(t, "tx|clinic|--commit=pay-9", "this id of the caller admin", "another caller's id is another transaction", "\nOnly its sender")
		says(t, "tx|clinic|--outcome=pay-9|--owner=shop", "committed")
		says(t, "tx|clinic|--outcome=pay-9|--owner=admin"+shop, "forbidden")
		saysNot(t, "tx|clinic|--outcome=pay-8|--owner=shop", "send", "unknown_transaction", "this id of the caller shop", "lockstep token list")
		says(t, "tx|clinic|dismiss|--owner=shop", "--owner needs --outcome")
		says(t, "tx|clinic|--outcome=pay-9|--owner=", "--owner needs --outcome and a name")
		held := writeFileIn(t, dir, "held.json", `{"parts": [{"group": "clinic", "procedure": "dismiss"}]}`)
		says(t, "tx|--across="+held+"|--id=h|--hold=5m"+shop, "prepared")
		says(t, "tx|clinic|--commit=h"+shop, "committed")
		says(t, "hold|abort|clinic|h|--owner=shop", "--outcome h --owner shop")
	})
	t.Run("a file that can't fit", func(t *testing.T) {
		large := writeFileIn(t, dir, "large", strings.Repeat("x", 3_000_000))
		saysNot(t, "file|put|clinic|large|"+large+as("tiny", "--role", "writer", "--max-bytes", "40"), "smaller parts",
			"too_large", "3000000 bytes", "40 bytes", "lockstep token limit tiny --max-bytes 64KiB")
		says(t, "file|uploads|clinic", "0 unfinished uploads")
	})
	t.Run("a misspelt group", func(t *testing.T) {
		_, errs := inProcess(t, 0, "token", "create", "y", "--role", "reader@clinci", "-o", "json")
		wantParts(t, errs, "No group matches clinci", "Did you mean clinic?")
		saysNot(t, "token|create|z|--role=reader@cli*,writer@clinic,operator", "No group")
		says(t, "role|apply|"+writeFileIn(t, dir, "role.yaml", "role: lost\ngroup: clinci\nread: [visits]\n"), "was created", "Did you mean clinic?")
		saysNot(t, "status"+as("y", "--role", "reader@clinci"), "No groups yet", "No groups that you may see")
	})
	t.Run("a built-in role", func(t *testing.T) {
		for _, role := range []string{"reader", "writer", "operator", "admin", "metrics"} {
			_, errs := inProcess(t, 1, "role", "get", role)
			wantParts(t, errs, "not_found: the role "+role+" is built in", "; it may ")
		}
		says(t, "role|delete|reader|--yes", "is built in")
		says(t, "role|get|nurse", `there is no role "nurse"`)
	})
	t.Run("a misspelt table", func(t *testing.T) {
		cmd := command(t, "import", "clinic", "vists", writeFileIn(t, dir, "a.csv", "id,who\n1,a\n2,b,c\n"))
		terminal, err := pty.Start(cmd)
		if err != nil {
			t.Fatal(err)
		}
		defer terminal.Close()
		text, _ := io.ReadAll(terminal) // it ends with an error when the command does
		shown := string(text)
		if cmd.Wait() == nil || !strings.Contains(shown, "Did you mean visits?") || strings.Contains(shown, "below") {
			t.Error(shown)
		}
	})
	t.Run("fifty columns", func(t *testing.T) {
		must(t, "task", "apply", "the-nightly-laundry", "--group", "clinic")
		must(t, "file", "put", "clinic", "letters/2031/to-bob.txt", writeFileIn(t, dir, "letter", "x"))
		requestWithToken(t, strings.TrimPrefix(shop, "|--token="), "PUT", info.Nodes[0].HTTP+"/v1/groups/clinic/files/letters/half.txt", []byte("x"),
			"Idempotency-Key", "open", "Content-Range", "bytes 0-0/*")
		for line, want := range map[string][]string{
			"status": {"ROLE", "primary"}, "task list": {"STATE"}, "audit": {"ACTION", "CALLER"}, "file list clinic": {"letters/2031/to-bob.txt", "SIZE", "--wide"},
			"file uploads clinic": {"letters/half.txt", "--wide"},
		} {
			wantParts(t, onTerminal(t, 50, "", strings.Fields(line)...), want...)
		}
	})
	t.Run("sizes and names", func(t *testing.T) {
		says(t, "token|limit|shop|--max-bytes=64KiB", "limited")
		says(t, "token|list", "65536 bytes")
		saysNot(t, "token|limit|shop|--max-bytes=much", "strconv", "is not a size")
		says(t, "file|put|clinic|k|"+writeFileIn(t, dir, "k", strings.Repeat("x", 1024))+"|--size=1KiB", "stored k")
		for _, line := range []string{"token revoke sh", "token limit sh", "tx clinic --owner sh", "hold abort clinic h --owner sh"} {
			if !t.Failed() { // each failure takes the whole wait
				awaitOffers(t, line, "shop :4")
			}
		}
	})
}

// onTerminal returns what a command shows on a terminal of a width.
func onTerminal(t *testing.T, columns uint16, input string, args ...string) string {
	screen, terminal, err := pty.Open()
	if err != nil {
		t.Fatal(err)
	}
	defer screen.Close()
	if err := pty.Setsize(screen, &pty.Winsize{Rows: 24, Cols: columns}); err != nil {
		t.Fatal(err)
	}
	go func() {
		defer terminal.Close()
		execute(args, strings.NewReader(input), terminal, terminal)
	}()
	text, _ := io.ReadAll(screen) // it ends with an error when the other side is closed
	return string(text)
}
