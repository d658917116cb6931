package load

import (
	"context"
	"time"

	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/testdata/priorities"
	"lockstep/testdata/ratelimit"
	"lockstep/testdata/reservations"
)

// exampleWorkloads returns the workloads that have a schema of their own.
func exampleWorkloads() (all []Workload) {
	for _, m := range ycsbMixes() {
		all = append(all, Workload{Name: m.name, What: m.what, Unit: "records", Size: 10_000, Skew: 0.99, Reads: true, make: m.workload})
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

func (j *jobQueues) fill(ctx context.Context, g *Group) error {
	return listed("queues", j.run, priorities.Load(j.seed, j.queues, jobsPerQueue), 1).inOrder().send(ctx, g.servers, g.progress)
}

// check finds lost and duplicate jobs. Each queued job must be in the queue, dead or completed, and
// the number of completed jobs must be the acknowledged one.
func (j *jobQueues) check(ctx context.Context, g *Group, _ book) (check.Results, error) {
	type job struct {
		Queue  string
		Number int
	}
	var f check.Finding
	queued, completed := 0, 0
	err := cluster.EachRow(ctx, g.cluster, g.Name, "queues", func(row struct{ Next, Completed int }) {
		queued += row.Next - 1
		completed += row.Completed
	})
	there := map[job]bool{}
	for _, table := range []string{"jobs", "dead"} {
		if err != nil {
			return nil, err
		}
		err = cluster.EachRow(ctx, g.cluster, g.Name, table, func(row job) {
			if there[row] {
				f.Add("job %d of %s is both queued and dead", row.Number, row.Queue)
			}
			there[row] = true
		})
	}
	if queued != len(there)+completed {
		f.Add("%d jobs were queued, but %d are left and %d are completed", queued, len(there), completed)
	}
	if acknowledged := j.commits("complete"); completed != acknowledged {
		f.Add("%d jobs are completed, but %d completions were acknowledged", completed, acknowledged)
	}
	return check.Results{f.Result("jobs_accounted_for", "%d jobs, %d of them completed", queued, completed)}, err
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

func (s *seats) fill(ctx context.Context, g *Group) error {
	return listed("events", s.run, reservations.Load(s.seed, s.size), 10).send(ctx, g.servers, g.progress)
}

// check finds seats that are reserved twice, and reservations without a seat or an event.
func (s *seats) check(ctx context.Context, g *Group, _ book) (check.Results, error) {
	type seat struct{ Event, Seat string }
	prices := map[seat]int{}
	err := cluster.EachRow(ctx, g.cluster, g.Name, "seats", func(row struct {
		seat
		Price int
	}) {
		prices[row.seat] = row.Price
	})
	if err != nil {
		return nil, err
	}
	var f check.Finding
	taken, worth := map[seat]string{}, map[string]int{}
	err = cluster.EachRow(ctx, g.cluster, g.Name, "claims", func(row struct {
		seat
		Reservation string
	}) {
		if other, ok := taken[row.seat]; ok {
			f.Add("seat %s of %s belongs to both %s and %s", row.Seat, row.Event, other, row.Reservation)
		}
		taken[row.seat] = row.Reservation
		worth[row.Reservation] += prices[row.seat]
	})
	if err != nil {
		return nil, err
	}
	made := 0
	err = cluster.EachRow(ctx, g.cluster, g.Name, "reservations", func(row struct {
		ID, Status string
		Total      int
	}) {
		made++
		switch held := worth[row.ID]; {
		case row.Status == "confirmed" && held != row.Total:
			f.Add("%s is confirmed for %d, but has seats for %d", row.ID, row.Total, held)
		case (row.Status == "cancelled" || row.Status == "expired") && held != 0:
			f.Add("%s is %s, but has seats for %d", row.ID, row.Status, held)
		}
	})
	if acknowledged := s.commits("hold"); made != acknowledged {
		f.Add("there are %d reservations, but %d were acknowledged", made, acknowledged)
	}
	return check.Results{f.Result("seats_claimed_once", "%d reservations, %d seats claimed", made, len(taken))}, err
}

// limiter is the workload of the example ratelimit.
type limiter struct{ example }

func makeRateLimit(cfg *Options) workload {
	return limiter{example{NewRun(), cfg.Seed, func(seed uint64) string { return ratelimit.NewTraffic(seed, cfg.Size).Next() }}}
}

func (l limiter) schema() string { return ratelimit.Schema }

func (l limiter) fill(ctx context.Context, g *Group) error {
	return listed("limits", l.run, ratelimit.Load(), 1).send(ctx, g.servers, g.progress)
}

// check finds windows with more hits than the limit allows.
func (l limiter) check(ctx context.Context, g *Group, _ book) (check.Results, error) {
	type limit struct {
		Name, Span    string
		Burst, Within int
	}
	var f check.Finding
	limits := map[string]limit{}
	err := cluster.EachRow(ctx, g.cluster, g.Name, "limits", func(row limit) { limits[row.Name] = row })
	if err != nil {
		return nil, err
	}
	err = cluster.EachRow(ctx, g.cluster, g.Name, "buckets", func(row struct {
		Limit, Key string
		Level      int
	}) {
		if row.Level < 0 || row.Level > 1000*limits[row.Limit].Burst {
			f.Add("the bucket %s of %s has %d thousandths", row.Key, row.Limit, row.Level)
		}
	})
	if err != nil {
		return nil, err
	}
	type whose struct{ Limit, Key string }
	hits, all := map[whose][]time.Time{}, 0
	err = cluster.EachRow(ctx, g.cluster, g.Name, "hits", func(row struct {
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
			f.Add("the limit %s has the span %q", row.Limit, limit.Span)
		} else if n := len(own) - 1 - limit.Within; n >= 0 && own[len(own)-1].Sub(own[n]) < span {
			f.Add("%s allowed more than %d hits of %s in %v, until %v", row.Limit, limit.Within, row.Key, span, row.At)
		}
	})
	return check.Results{f.Result("limits_kept", "%d hits of %d keys", all, len(hits))}, err
}
