package main

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
)

func TestSlowTopicsAndTimersInABrowser(t *testing.T) {
	t.Parallel()
	v := openBrowser(t)
	var repaired atomic.Bool
	receiver := startServer(t, func(w http.ResponseWriter, _ *http.Request) {
		if !repaired.Load() {
			w.WriteHeader(http.StatusInternalServerError)
		}
	})
	env := []string{"LOCKSTEP_TASKS_WEBHOOK_HOSTS=" + receiver.Listener.Addr().String()}
	_, info := startDevWith(t, env, "--data", t.TempDir(), "--port", fmt.Sprint(freePort(t, 1)), "--nodes", "1")
	shop := shopAt(t, info)
	shop("PUT", "orders/consumers/billing", fmt.Sprintf(`{"attempts": 1, "dead_letters": "orders_dead", "push": {"url": %q}}`, receiver.URL))
	shop("PUT", "orders/consumers/shipping", `{"mode": "ordered", "filter": "key != ''"}`)
	shop("POST", "orders", `{"key": "<b>alice</b>", "value": {"total": 9007199254740993}}`)
	complaints := v.complaints()
	confirm := func(action, result string) {
		t.Helper()
		v.completes("button[data-name=billing][data-do="+action+"]", result)
	}

	v.load("http://" + info.Nodes[0].HTTP + "/console/#/groups/shop/topics")
	v.sees("#topic-orders td", "answered 500")
	v.sees("#topic-orders_dead", "1 message")
	v.equals(texts("td[data-of=Waiting]"), "0|1")
	v.sees("#topic-orders", "appends/s: 0")
	v.sees("#topic-orders", "of 10 GiB")
	v.audit("topics")

	v.press("td[data-of='Dead letters'] a")
	v.sees("#messages td", "<b>alice</b>")
	v.sees("#messages td", "9007199254740993")
	v.sees("#messages td", "billing of orders gave up after 1 attempt")
	v.audit("dead-letters")

	v.open("#/groups/shop/topics/orders")
	confirm("pause", "billing is paused")
	confirm("redrive", "billing gets 1 message again")
	repaired.Store(true)
	confirm("resume", "billing is resumed")
	v.sees("#topic-orders td", "up to date")
	v.waits("no dead letters", `!document.querySelector("[data-do=redrive]")`)

	failTimers(t, addresses(info))
	v.consoleTimers()
	must(t, "schedule", "run", "timed", "visit", "--server", addresses(info))
	v.open("#/groups/timed/timers/visit")
	v.sees("#runs td", "0 rows called, 1 failed")
	v.press("button[data-do=retryRows]")
	v.press("dialog button.main")
	v.sees("dialog .done", "The failed rows of visit get new attempts")
	for _, message := range complaints() {
		t.Errorf("the browser's console: %s", message)
	}
}

// consoleTimers uses the group of failTimers.
func (v *viewer) consoleTimers() {
	v.open("#/groups/timed/timers")
	v.sees("#schedules td", "it is <b>broken</b>")
	v.sees("#calls", "2 failed")
	v.sees("#expiry td", "in 24 h")
	v.completes("button[data-do=pauseTimers]:not([data-name])", "paused")
	v.sees("#paused", "Timers are paused")
	v.completes("button[data-do=retryCall][data-name='doomed/1']", "doomed/1 gets new attempts")
	v.sees("#calls td", "retrying")
	v.audit("timers")

	v.open("#/groups/timed/timers/often")
	v.completes("button[data-do=retryRun]", "gets new attempts")
	v.sees("#runs td", "retrying")
	v.audit("schedule")
	v.completes("#paused button", "resumed")
	v.waits("no pause", `!document.querySelector("#paused")`)
}
