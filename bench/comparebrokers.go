package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"lockstep/bench/report"
)

// BrokerLease is the lease in a comparison. It is so long that no message is repeated.
const BrokerLease = 10 * time.Minute

// Broker is a running cluster with an empty topic, and a consumer that all clients share.
type Broker interface {
	About() About
	// Connect returns a new client, which does one operation at a time.
	Connect(ctx context.Context) (Queue, error)
	Close() error
}

// Queue is a client of a broker. Its methods return when the broker has confirmed the whole batch.
type Queue interface {
	Append(ctx context.Context, values [][]byte) error
	// Consume receives and acknowledges up to limit messages. It doesn't wait for new ones.
	Consume(ctx context.Context, limit int) ([][]byte, error)
	Close() error
}

// ComparedBroker has the medians of one broker over its turns.
type ComparedBroker struct {
	Name     string  `json:"name"`
	Appended float64 `json:"appended_per_second"`
	Consumed float64 `json:"consumed_per_second"`
	Version  string  `json:"version"`
	Settings string  `json:"settings"`
}

// brokerTurns is a broker with its clients and the rates of its turns.
type brokerTurns struct {
	about              About
	flow               messageFlow
	appended, consumed []float64
}

// compareBrokers starts the brokers and measures them in turn, Lockstep first.
func (r *Comparison) compareBrokers(ctx context.Context, cfg *CompareConfig, c *Cluster) (err error) {
	own := func(ctx context.Context) (Broker, error) {
		version, err := c.version(ctx)
		if err != nil {
			return nil, err
		}
		topic, err := openOwnBroker(ctx, c, c.Group+"-topics", BrokerLease)
		return &ownTopics{ownBroker: topic, version: version}, err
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
			b.flow.queues, opened = append(b.flow.queues, q), append(opened, q)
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
		r.Checks = append(r.Checks, b.flow.check(b.about.Name+"_messages_once"))
		r.Brokers = append(r.Brokers, ComparedBroker{b.about.Name, median(b.appended), median(b.consumed), b.about.Version, b.about.Settings})
	}
	return nil
}

func (b *brokerTurns) turn(ctx context.Context, cfg *CompareConfig) error {
	appended, err := b.flow.append(ctx, cfg.Messages, cfg.Duration)
	if err != nil {
		return fmt.Errorf("appending: %w", err)
	}
	consumed, err := b.flow.consume(ctx)
	if err != nil {
		return fmt.Errorf("consuming: %w", err)
	}
	b.appended, b.consumed = append(b.appended, appended), append(b.consumed, consumed)
	return nil
}

// brokerTables returns the brokers' figures for the report.
func (r *Comparison) brokerTables() []report.Table {
	if len(r.Brokers) == 0 {
		return nil
	}
	t := report.Table{Title: "Messages in batches of 100", Columns: []string{"system", "appended per second", "consumed per second", "settings"}}
	for _, b := range r.Brokers {
		t.Rows = append(t.Rows, []any{b.Name + " " + b.Version, b.Appended, b.Consumed, b.Settings})
	}
	return []report.Table{t}
}
