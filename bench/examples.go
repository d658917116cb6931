package bench

import (
	"context"
	"time"

	"lockstep/testdata/priorities"
	"lockstep/testdata/ratelimit"
	"lockstep/testdata/reservations"
)

// exampleWorkloads returns the workloads that have a schema of their own.
func exampleWorkloads() (all []Workload) {
	for _, m := range ycsbMixes() {
		all = append(all, Workload{Name: m.name, What: m.what, Unit: "records", Size: 10_000, Skew: 0.99, reads: true, make: m.workload})
	}
	return append(all,
		Workload{Name: "shop", What: "TPC-C's mix of orders, payments and questions", Unit: "warehouses", Size: 2, make: makeShop},
		Workload{Name: "jobs", What: "queues that workers lease jobs from", Unit: "queues", Size: 32, make: makeJobs},
		Workload{Name: "reservations", What: "seats held, confirmed and given back", Unit: "events", Size: 200, make: makeReservations},
		Workload{Name: "ratelimit", What: "token buckets and sliding windows", Unit: "keys", Size: 1000, make: makeRateLimit},
	)
}

// jobQueues is the workload of the example priorities.
type jobQueues struct {
	*dependentDocuments
	queues int
}

const jobsPerQueue = 50 // at the beginning

func makeJobs(cfg *Options) workload {
	return &jobQueues{newDependentDocuments(cfg, func(seed uint64, _ string) dependentGenerator { return priorities.NewTraffic(seed, cfg.Size) }), cfg.Size}
}

func (j *jobQueues) schema() string { return priorities.Schema }

func (j *jobQueues) fill(ctx context.Context, g *groupRun) error {
	return listed("queues", j.run, priorities.Load(j.seed, j.queues, jobsPerQueue), 1).inOrder().send(ctx, g.servers, g.progress)
}

// check finds lost and duplicate jobs. Each queued job must be in the queue, dead or completed, and
// the number of completed jobs must be the acknowledged one.
func (j *jobQueues) check(ctx context.Context, g *groupRun, _ book) (Checks, error) {
	type job struct {
		Queue  string
		Number int
	}
	var f finding
	queued, completed := 0, 0
	err := eachOf(ctx, g.cluster, g.group, "queues", func(row struct{ Next, Completed int }) {
		queued += row.Next - 1
		completed += row.Completed
	})
	there := map[job]bool{}
	for _, table := range []string{"jobs", "dead"} {
		if err != nil {
			return nil, err
		}
		err = eachOf(ctx, g.cluster, g.group, table, func(row job) {
			if there[row] {
				f.add("job %d of %s is both queued and dead", row.Number, row.Queue)
			}
			there[row] = true
		})
	}
	if queued != len(there)+completed {
		f.add("%d jobs were queued, but %d are left and %d are completed", queued, len(there), completed)
	}
	if acknowledged := j.commits("complete"); completed != acknowledged {
		f.add("%d jobs are completed, but %d completions were acknowledged", completed, acknowledged)
	}
	return Checks{f.check("jobs_accounted_for", "%d jobs, %d of them completed", queued, completed)}, err
}

// seats is the workload of the example reservations.
type seats struct {
	*dependentDocuments
	size reservations.Size
}

func makeReservations(cfg *Options) workload {
	size := reservations.Size{Events: cfg.Size, Rows: 18, Customers: 100 * cfg.Size}
	return &seats{newDependentDocuments(cfg, func(seed uint64, stem string) dependentGenerator {
		t := reservations.NewTraffic(seed, size)
		t.Stem = stem
		return t
	}), size}
}

func (s *seats) schema() string { return reservations.Schema }

func (s *seats) fill(ctx context.Context, g *groupRun) error {
	return listed("events", s.run, reservations.Load(s.seed, s.size), 10).send(ctx, g.servers, g.progress)
}

// check finds seats that are reserved twice, and reservations without a seat or an event.
func (s *seats) check(ctx context.Context, g *groupRun, _ book) (Checks, error) {
	type seat struct{ Event, Seat string }
	prices := map[seat]int{}
	err := eachOf(ctx, g.cluster, g.group, "seats", func(row struct {
		seat
		Price int
	}) {
		prices[row.seat] = row.Price
	})
	if err != nil {
		return nil, err
	}
	var f finding
	taken, worth := map[seat]string{}, map[string]int{}
	err = eachOf(ctx, g.cluster, g.group, "claims", func(row struct {
		seat
		Reservation string
	}) {
		if other, ok := taken[row.seat]; ok {
			f.add("seat %s of %s belongs to both %s and %s", row.Seat, row.Event, other, row.Reservation)
		}
		taken[row.seat] = row.Reservation
		worth[row.Reservation] += prices[row.seat]
	})
	if err != nil {
		return nil, err
	}
	made := 0
	err = eachOf(ctx, g.cluster, g.group, "reservations", func(row struct {
		ID, Status string
		Total      int
	}) {
		made++
		switch held := worth[row.ID]; {
		case row.Status == "confirmed" && held != row.Total:
			f.add("%s is confirmed for %d, but has seats for %d", row.ID, row.Total, held)
		case (row.Status == "cancelled" || row.Status == "expired") && held != 0:
			f.add("%s is %s, but has seats for %d", row.ID, row.Status, held)
		}
	})
	if acknowledged := s.commits("hold"); made != acknowledged {
		f.add("there are %d reservations, but %d were acknowledged", made, acknowledged)
	}
	return Checks{f.check("seats_claimed_once", "%d reservations, %d seats claimed", made, len(taken))}, err
}

// limiter is the workload of the example ratelimit.
type limiter struct{ example }

func makeRateLimit(cfg *Options) workload {
	return limiter{example{newRun(), cfg.Seed, func(seed uint64) string { return ratelimit.NewTraffic(seed, cfg.Size).Next() }}}
}

func (l limiter) schema() string { return ratelimit.Schema }

func (l limiter) fill(ctx context.Context, g *groupRun) error {
	return listed("limits", l.run, ratelimit.Load(), 1).send(ctx, g.servers, g.progress)
}

// check finds windows with more hits than the limit allows.
func (l limiter) check(ctx context.Context, g *groupRun, _ book) (Checks, error) {
	type limit struct {
		Name, Span    string
		Burst, Within int
	}
	var f finding
	limits := map[string]limit{}
	err := eachOf(ctx, g.cluster, g.group, "limits", func(row limit) { limits[row.Name] = row })
	if err != nil {
		return nil, err
	}
	err = eachOf(ctx, g.cluster, g.group, "buckets", func(row struct {
		Limit, Key string
		Level      int
	}) {
		if row.Level < 0 || row.Level > 1000*limits[row.Limit].Burst {
			f.add("the bucket %s of %s has %d thousandths", row.Key, row.Limit, row.Level)
		}
	})
	if err != nil {
		return nil, err
	}
	type whose struct{ Limit, Key string }
	hits, all := map[whose][]time.Time{}, 0
	err = eachOf(ctx, g.cluster, g.group, "hits", func(row struct {
		whose
		At time.Time
	}) {
		// The rows come in the order of their times.
		own := append(hits[row.whose], row.At)
		hits[row.whose] = own
		all++
		limit := limits[row.Limit]
		span, failed := time.ParseDuration(limit.Span)
		if failed != nil {
			f.add("the limit %s has the span %q", row.Limit, limit.Span)
		} else if n := len(own) - 1 - limit.Within; n >= 0 && own[len(own)-1].Sub(own[n]) < span {
			f.add("%s allowed more than %d hits of %s in %v, until %v", row.Limit, limit.Within, row.Key, span, row.At)
		}
	})
	return Checks{f.check("limits_kept", "%d hits of %d keys", all, len(hits))}, err
}
