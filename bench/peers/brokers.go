package peers

import (
	"context"
	"fmt"
	"slices"

	"lockstep/bench/compare"
)

// The names of every broker's topic and shared consumer.
const (
	topicName    = "messages"
	consumerName = "workers"
)

type startBroker func(ctx context.Context, program, dir string) (compare.Broker, error)

// FindBrokers is like Find for the peers that have topics. Find reports those that are missing.
func FindBrokers(names []string, dir string) (found []func(context.Context) (compare.Broker, error)) {
	for _, k := range kinds(0) {
		program, err := find(k.program)
		if err != nil || len(names) > 0 && !slices.Contains(names, k.name) {
			continue
		}
		for _, start := range k.brokers {
			found = append(found, func(ctx context.Context) (compare.Broker, error) {
				ctx, cancel := context.WithTimeout(ctx, startTime)
				defer cancel()
				b, err := start(ctx, program, dir)
				if err != nil {
					return nil, fmt.Errorf("starting %s: %w", k.name, err)
				}
				return b, nil
			})
		}
	}
	return found
}
