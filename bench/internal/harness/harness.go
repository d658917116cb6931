package harness

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"lockstep/bench/check"
)

// Names returns the names of faults, events or scenarios, in their order.
func Names[T fmt.Stringer](all []T) (names []string) {
	for _, one := range all {
		names = append(names, one.String())
	}
	return names
}

// Find returns the one with a name. kind is the word for it in the error.
func Find[T fmt.Stringer](kind, name string, all []T) (found T, err error) {
	if i := slices.Index(Names(all), name); i >= 0 {
		return all[i], nil
	}
	return found, fmt.Errorf("%s %q: there are %s", kind, name, strings.Join(Names(all), ", "))
}

// Client works until stop closes.
type Client func(ctx context.Context, number int, stop <-chan struct{}) error

// RunClients runs n clients side by side. The first error ends all. It names the client with label,
// which has a %d for the number.
func RunClients(ctx context.Context, stop <-chan struct{}, n int, label string, work Client) error {
	g, ctx := errgroup.WithContext(ctx)
	for number := range n {
		g.Go(func() error {
			if err := work(ctx, number, stop); err != nil {
				return fmt.Errorf(label+": %w", number, err)
			}
			return nil
		})
	}
	return g.Wait()
}

// Stopped reports whether stop is closed.
func Stopped(stop <-chan struct{}) bool {
	select {
	case <-stop:
		return true
	default:
		return false
	}
}

// OfPart returns the checks of a part of a run, with the part's name before theirs.
func OfPart(part string, checks check.Results) (named check.Results) {
	for _, one := range checks {
		one.Name = part + "_" + one.Name
		named = append(named, one)
	}
	return named
}
