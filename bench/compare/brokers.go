package compare

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"lockstep/bench/cluster"
	"lockstep/bench/messages"
	"lockstep/bench/report"
	"lockstep/bench/stats"
)

// BrokerLine has the medians of one broker over its turns.
type BrokerLine struct {
	Name     string  `json:"name"`
	Appended float64 `json:"appended_per_second"`
	Consumed float64 `json:"consumed_per_second"`
	Version  string  `json:"version"`
	Settings string  `json:"settings"`
}

// brokerTurns is a broker with its clients and the rates of its turns.
type brokerTurns struct {
	about              About
	flow               messages.Flow
	appended, consumed []float64
}

// compareBrokers starts the brokers and measures them in turn, Lockstep first.
func (r *Result) compareBrokers(ctx context.Context, cfg *Config, c *cluster.Cluster) (err error) {
	own := func(ctx context.Context) (Broker, error) {
		version, err := c.Version(ctx)
		if err != nil {
			return nil, err
		}
		topic, err := messages.OpenTopic(ctx, c, c.Group+"-topics", BrokerLease)
		return &ownTopics{Topic: topic, version: version}, err
	}
	var opened []io.Closer
	defer func() {
		for _, x := range slices.Backward(opened) {
			err = errors.Join(err, x.Close())
		}
	}()
	cfg.Progress("starting the brokers")
	var all []*brokerTurns
	for _, start := range slices.Insert(slices.Clone(cfg.Brokers), 0, own) {
		broker, err := start(ctx)
		if errors.Is(err, errors.ErrUnsupported) { // the installed version is too old
			r.Notes = append(r.Notes, err.Error())
			continue
		}
		if err != nil {
			return err
		}
		b := &brokerTurns{about: broker.About()}
		all, opened = append(all, b), append(opened, broker)
		for range cfg.Connections {
			q, err := broker.Connect(ctx)
			if err != nil {
				return fmt.Errorf("connecting to %s: %w", b.about.Name, err)
			}
			b.flow.Queues, opened = append(b.flow.Queues, q), append(opened, q)
		}
	}
	for turn := range cfg.Repeat {
		for _, b := range all {
			cfg.Progress(fmt.Sprintf("messages, turn %d of %d: %s", turn+1, cfg.Repeat, b.about.Name))
			if err := b.turn(ctx, cfg); err != nil {
				return fmt.Errorf("%s: %w", b.about.Name, err)
			}
		}
	}
	for _, b := range all {
		r.Checks = append(r.Checks, b.flow.Check(b.about.Name+"_messages_once"))
		r.Brokers = append(r.Brokers, BrokerLine{b.about.Name, stats.Median(b.appended), stats.Median(b.consumed), b.about.Version, b.about.Settings})
	}
	return nil
}

func (b *brokerTurns) turn(ctx context.Context, cfg *Config) error {
	appended, err := b.flow.Append(ctx, cfg.Messages, cfg.Duration)
	if err != nil {
		return fmt.Errorf("appending: %w", err)
	}
	consumed, err := b.flow.Consume(ctx)
	if err != nil {
		return fmt.Errorf("consuming: %w", err)
	}
	b.appended, b.consumed = append(b.appended, appended), append(b.consumed, consumed)
	return nil
}

// brokerTables returns the brokers' figures for the report.
func (r *Result) brokerTables() []report.Table {
	if len(r.Brokers) == 0 {
		return nil
	}
	t := report.Table{Title: "Messages in batches of 100", Columns: []string{"system", "appended per second", "consumed per second", "settings"}}
	for _, b := range r.Brokers {
		t.Rows = append(t.Rows, []any{b.Name + " " + b.Version, b.Appended, b.Consumed, b.Settings})
	}
	return []report.Table{t}
}
