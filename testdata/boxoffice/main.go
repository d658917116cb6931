// Command boxoffice is the web application that the tutorial deploys. It sells the tickets of the
// tutorial's schema, and has no settings for the cluster: its node puts them in the environment.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"lockstep/router/client"
)

const greeting = "Tickets"

func main() {
	listen := flag.String("listen", "127.0.0.1:8080", "the address for customers")
	flag.Parse()
	log.SetFlags(0) // the node adds the time
	if err := run(*listen); err != nil {
		log.Fatal(err)
	}
}

type office struct {
	client *client.Client
	group  string
}

func run(listen string) error {
	c, group, err := client.FromEnvironment()
	if err != nil {
		return err
	}
	defer c.Close()
	// The node sends SIGTERM before an upgrade, and when the task moves.
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	o := office{c, group}
	if _, err := o.concerts(ctx); err != nil { // a version that can't work should fail at once
		return err
	}
	routes := http.NewServeMux()
	routes.HandleFunc("GET /{$}", o.list)
	routes.HandleFunc("POST /buy/{concert}/{customer}", o.buy)
	server := &http.Server{Addr: listen, Handler: routes, ReadHeaderTimeout: 10 * time.Second}
	failed := make(chan error, 1)
	go func() { failed <- server.ListenAndServe() }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done(): // with several holders, keep serving for a second first (see tasks.md)
		return server.Shutdown(context.Background())
	}
}

type concert struct {
	ID   string
	Free int64
}

// concerts returns the first ones by name.
func (o office) concerts(ctx context.Context) ([]concert, error) {
	page, err := o.client.Rows(ctx, o.group, "concerts", client.PageOptions{})
	if err != nil {
		return nil, err
	}
	all := make([]concert, len(page.Rows))
	for i, row := range page.Rows {
		if err := client.Unmarshal(row, &all[i]); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func (o office) list(w http.ResponseWriter, r *http.Request) {
	all, err := o.concerts(r.Context())
	if err != nil {
		refuse(w, err)
		return
	}
	fmt.Fprintln(w, greeting, "from", os.Getenv("LOCKSTEP_NODE"))
	for _, c := range all {
		fmt.Fprintf(w, "%s: %d seats\n", c.ID, c.Free)
	}
}

// buy passes the customer's key on as the id. So a retry buys once, even at the task's next holder.
func (o office) buy(w http.ResponseWriter, r *http.Request) {
	params := map[string]any{"concert": r.PathValue("concert"), "customer": r.PathValue("customer"), "seats": 1}
	doc, _ := json.Marshal(map[string]any{"procedure": "buy", "params": params}) // strings can always be encoded
	outcome, err := o.client.Transact(r.Context(), o.group, doc, r.Header.Get("Idempotency-Key"))
	if err != nil {
		refuse(w, err)
		return
	}
	fmt.Fprintf(w, "%s\n", outcome.Result)
}

func refuse(w http.ResponseWriter, err error) {
	if client.IsFenced(err) { // the task has moved and nothing was done, so a proxy may ask its next holder
		http.Error(w, "try again", http.StatusServiceUnavailable)
		return
	}
	if p, ok := errors.AsType[*client.Problem](err); ok && p.Recorded() {
		http.Error(w, p.Code, http.StatusConflict)
		return
	}
	log.Print(err)
	http.Error(w, "try again with the same key", http.StatusInternalServerError)
}
