package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/complete"
	"lockstep/router/api"
)

// commandsBelow returns a command and all visible ones below it.
func commandsBelow(c *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{c}
	for _, sub := range c.Commands() {
		if sub.IsAvailableCommand() {
			all = append(all, commandsBelow(sub)...)
		}
	}
	return all
}

func TestEveryNameInACommandIsCompleted(t *testing.T) {
	// These are free text, new names, files, or things that can't be listed cheaply.
	free := strings.Fields(`ARGUMENT COMMAND DOCUMENT FILE FOLDER ID KEY=VALUE NAME NAME- NAME=VALUE NAME:=JSON
		NEW OFFSET OLD PATH PREFIX RECEIPT STATEMENT VALUE VERSION`)
	// These name something new.
	exceptions := []string{"lockstep restore --group"}
	subject := regexp.MustCompile(`(?i)^(group|procedure|table|topic|node|task|polic(y|ie))s?\b`)
	for _, c := range commandsBelow(newRoot(&cli.App{})) {
		if cli.ConnectionOf(c) == nil {
			continue
		}
		for _, word := range complete.Placeholders(c) {
			if c.ValidArgsFunction == nil || !complete.Knows(c, word) && !slices.Contains(free, word) {
				t.Errorf("%s: %s is not completed: use a placeholder of complete.sourceOf, or add one", c.CommandPath(), word)
			}
		}
		c.Flags().VisitAll(func(f *pflag.Flag) {
			placeholder, _ := pflag.UnquoteUsage(f)
			names := subject.MatchString(placeholder) || subject.MatchString(f.Name) && strings.HasPrefix(f.Value.Type(), "string") && placeholder != "FILE"
			if _, has := c.GetFlagCompletionFunc(f.Name); names && !has && !slices.Contains(exceptions, c.CommandPath()+" --"+f.Name) {
				t.Errorf("%s --%s is not completed: put a placeholder such as `GROUP` into its text", c.CommandPath(), f.Name)
			}
		})
	}
}

// offered returns the offers for a line without their descriptions, and the directive for the shell.
func offered(t *testing.T, line string) string {
	out, _ := inProcess(t, 0, append([]string{cobra.ShellCompNoDescRequestCmd}, strings.Split(line, " ")...)...)
	return strings.Join(strings.Fields(out), " ")
}

// awaitOffers asks repeatedly, because a busy machine may miss the limit of two seconds.
func awaitOffers(t *testing.T, line, want string) {
	t.Helper()
	awaitExactly(t, fmt.Sprintf("%q offers %q", line, want), want, func() string { return offered(t, line) })
}

func TestCompletionOffersTheNamesOfACluster(t *testing.T) {
	dir := withOwnContexts(t)
	inProcess(t, 0, "context", "set", "prod", "--server", newDoorman(t, false).URL)
	inProcess(t, 0, "context", "use", "prod")
	data := t.TempDir()
	p, info := startDev(t, "--nodes", "1", "--copies", "1", "--port", fmt.Sprint(freePort(t, 1)), "--data", data, "--group", "shop", "--schema", writeFileIn(t, dir, "schema.yaml", `
tables:
  orders: {key: [id], columns: {id: {type: string}}}
  items: {key: [id], columns: {id: {type: string}}}
topics:
  mail: {value: string}
procedures:
  pay:
    params: {to: string, amount: int, "at?": timestamp, from: string, tags: [string]}
    steps: [{insert: {table: orders, row: {id: params.to}}}]
  look: {return: "1"}
  hidden: {private: true, return: "1"}
schedules:
  yearly: {cron: "0 0 1 1 *", call: look}
`))
	inProcess(t, 0, "context", "set", "local", "--server", addresses(info))
	inProcess(t, 0, "context", "use", "local")
	inProcess(t, 0, "policy", "apply", writeFileIn(t, dir, "policy.yaml", "policy: anywhere\ntask: primary\n"))
	inProcess(t, 0, "consumer", "put", "shop", "mail", "senders")
	inProcess(t, 0, "role", "apply", writeFileIn(t, dir, "role.yaml", "role: teller\ngroup: shop\ncall: [{procedure: pay}]\n"))
	inProcess(t, 0, "node", "set", "n1", "--label", "site=east")
	if t.Failed() {
		return
	}
	for _, c := range [][2]string{
		{"tx ", "shop :4"},
		{"tx shop ", "pay look :4"},
		{"query shop ", "look :4"},
		{"tx shop pay ", "to= amount:= at= from= tags:= :38"},
		{"tx shop pay amount:=3 to=a ", "at= from= tags:= :38"},
		{"tx shop pay am", "amount:= :38"},
		{"tx shop pay to=", ":4"},
		{"schema run shop pay --over o", "orders :4"},
		{"changes shop --tables orders,", "orders,items :4"},
		{"changes shop --topics=", "mail :4"},
		{"import shop i", "items :4"},
		{"import shop items ", ":0"},
		{"schema check ", "shop :0"},
		{"schema types ", "shop :4"},
		{"consumer work shop mail ", "senders :4"},
		{"group handover shop --to ", "n1 :4"},
		{"cluster restart ", "n1 :4"},
		{"cluster restart n1 ", ":4"},
		{"task get --group shop pr", "primary :4"},
		{"task run ", "verify backup :4"},
		{"policy delete ", "anywhere :4"},
		{"role get ", "teller :4"},
		{"token create me --role t", "teller :4"},
		{"token create me --role ad", "admin :4"},
		{"token create me --role reader@", "reader@shop :4"},
		{"token create me --role teller,writer@s", "teller,writer@shop :4"},
		{"schedule pause shop ", "yearly :4"},
		{"site switch ", "east :4"},
		{"dev restart --data " + data + " ", "n1 :4"},
		{"dev restart --data " + dir + " ", ":4"},
		{"group create ", ":4"},
		{"context use ", "local prod none :4"},
		{"status --context l", "local :4"},
		{"status -o j", "json :4"},
	} {
		t.Run(c[0], func(t *testing.T) { awaitOffers(t, c[0], c[1]) })
	}
	inProcess(t, 0, "schema", "apply", "shop", "--yes", writeFileIn(t, dir, "less.yaml", `
tables: {orders: {key: [id], columns: {id: {type: string}}}}
topics: {mail: {value: string}}
procedures: {pay: {return: "1"}}
`))
	awaitOffers(t, "schema restore shop ", "items :4")
	if code := p.end(syscall.SIGTERM); code != 0 {
		t.Errorf("dev: exit code %d", code)
	}
	wantParts(t, p.errs.String(), "your commands go to the context prod", "export LOCKSTEP_SERVER="+addresses(info))
}

func TestCompletionOffersMirrors(t *testing.T) {
	s := startServer(t, func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(api.ClusterStatus{Mirrors: []api.MirrorStatus{{Mirror: "reports"}}})
	})
	awaitOffers(t, "mirror pause --server "+s.URL+" ", "reports :4")
}

func TestCompletionTrustsNoServer(t *testing.T) {
	s := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v1/groups" {
			<-r.Context().Done()
			return
		}
		fmt.Fprint(w, `{"groups": ["$(id)", "a;b", "a b", "a\nb", "a\n", "a\u001b[2J", "a\t$(id)", "--yes", ":0", "*", "a'", "a\u202e", "good"]}`)
	})
	awaitOffers(t, "tx --server "+s.URL+" ", "good :4")
	if got := offered(t, "node get --timeout 1h --server "+s.URL+" "); got != ":4" {
		t.Errorf("a silent server: %q", got)
	}
}
