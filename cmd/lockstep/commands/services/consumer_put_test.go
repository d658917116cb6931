package services

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"lockstep/router/client"
)

func TestAPutKeepsWhatItLeavesOut(t *testing.T) {
	stored := func() client.ConsumerConfig {
		push := &client.Push{URL: "https://crm.example/a", Secret: "CRM", Headers: map[string]string{"Authorization": "x"}}
		return client.ConsumerConfig{Mode: "ordered", Lease: time.Minute, Attempts: 5, DeadLetters: "failed", Filter: "key == 'a'", Push: push}
	}
	type config = client.ConsumerConfig
	for _, one := range []struct {
		flags           string
		change          func(*config)
		broken, refusal string
	}{
		{flags: "", change: func(*config) {}},
		{flags: "--lease=2m", change: func(c *config) { c.Lease = 2 * time.Minute }},
		{flags: "--lease=2m", broken: "topic failed was dropped", refusal: "give --dead-letters too"},
		{flags: "--dead-letters=failed", broken: "topic failed was dropped", change: func(*config) {}},
		{flags: "--filter=", change: func(c *config) { c.Filter = "" }},
		{flags: "--push=", change: func(c *config) { c.Push = nil }},
		{flags: "--push=https://crm.example/b", change: func(c *config) { c.Push.URL = "https://crm.example/b" }},
		{flags: "--header=Team:ops", change: func(c *config) { c.Push.Headers["Team"] = "ops" }},
		{flags: "--push=https://other.example", refusal: "would get the headers Authorization"},
		{flags: "--push=https://other.example --header=authorization:", change: func(c *config) {
			c.Push.URL, c.Push.Headers = "https://other.example", map[string]string{}
		}},
		{flags: "--dead-letters= --attempts=0", change: func(c *config) { c.DeadLetters, c.Attempts = "", 0 }},
	} {
		var given consumerFlags
		given.add(pflag.NewFlagSet("put", pflag.ContinueOnError))
		if err := given.set.Parse(strings.Fields(one.flags)); err != nil {
			t.Fatal(err)
		}
		if err := given.readHeaders(); err != nil {
			t.Fatal(err)
		}
		got, err := given.appliedTo(&client.ConsumerInfo{ConsumerConfig: stored(), Broken: one.broken})
		if one.refusal != "" {
			if err == nil || !strings.Contains(err.Error(), one.refusal) {
				t.Errorf("%s: got %v, want %q", one.flags, err, one.refusal)
			}
			continue
		}
		want := stored()
		one.change(&want)
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v with %+v, %v; want %+v with %+v", one.flags, got, got.Push, err, want, want.Push)
		}
	}
}
