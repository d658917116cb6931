package golden

import (
	"testing"

	"lockstep/engine/entry"
	"lockstep/testdata/bank"
	"lockstep/testdata/priorities"
	"lockstep/testdata/ratelimit"
	"lockstep/testdata/reservations"
	"lockstep/testdata/shop"
)

// history is a golden log with the function that generates it.
type history struct {
	name string
	make func(t testing.TB) *primary
}

var histories = []history{
	{"bank", makeBank}, {"shop", makeShop}, {"reservations", makeReservations},
	{"jobs", makeJobs}, {"ratelimit", makeRateLimit}, {"kitchen", makeKitchen},
	{"typed", makeTyped},
	{"imports", makeImports},
	{"held-imports", makeHeldImports},
	{"import-cycles", makeImportCycles},
	{"evolution", makeEvolution},
	{"topics", makeTopics},
	{"parts", makeParts},
	{"timers", makeTimers},
	{"files", makeFiles},
	{"guards", makeGuards},
	{"redrives", makeRedrives},
	{"calls", makeCalls},
	{"seals", makeSeals},
	{"elections", makeElections},
	{"money", makeMoney},
	{"zones", makeZones},
	{"scheduled-rows", makeScheduledRows},
	{"spans", makeSpans},
	{"concludes", makeConcludes},
	{"references", makeReferences},
	{"holders", makeHolders},
	{"rights", makeRights},
	{"delayed_numbers", makeDelayedNumbers},
	{"versions", makeVersions},
	{"migrations", makeMigrations},
	{"text-types", makeTextTypes},
	{"sql", makeSQL},
	{"sql-runs", makeSQLRuns},
	{"sql-direct", makeDirectSQL},
	{"sql-functions", makeSQLFunctions},
	{"fold", makeFold},
	{"totals", makeTotals},
	{"flow", makeFlow},
	{"users", makeUsers},
	{"conditions", makeConditions},
	{"tenants", makeTenants},
	{"shared-calls", makeSharedCalls},
	{"guessing-parts", makeGuessingParts},
	{"restored-calls", makeRestoredCalls},
	{"forgotten-calls", makeForgottenCalls},
	{"losses", makeLosses},
	{"bans", makeBans},
	{"erasures", makeErasures},
	{"conversions", makeConversions},
	{"lineages", makeLineages},
	{"used-ids", makeUsedIDs},
	{"quota", makeQuota},
}

// checkpoints is the number of checkpoints in a history, in addition to the one at its
// end.
const checkpoints = 4

// application is an example application.
type application struct {
	schema       string
	load         []string
	next         func() string
	answer       func(result []byte) // nil: an entry has many transactions
	transactions int
}

func (p *primary) run(a application) *primary {
	p.schema(a.schema, nil)
	for _, doc := range a.load {
		p.send(doc)
	}
	next := a.transactions / (checkpoints + 1)
	for n := 0; n < a.transactions; {
		if n >= next {
			p.checkpoint()
			next += a.transactions / (checkpoints + 1)
		}
		docs := []string{a.next()}
		for a.answer == nil && len(docs) < 8 && p.rng.IntN(4) > 0 {
			docs = append(docs, a.next())
		}
		n += len(docs)
		if o := p.send(docs...); a.answer != nil {
			a.answer(o.Result)
		}
	}
	p.checkpoint()
	return p
}

// recordedSchema returns the first schema of a golden log. An example may change, but its log must not.
func recordedSchema(t testing.TB, name string) string {
	for _, e := range readLog(t, name) {
		var r entry.Reader
		if kind, _ := r.Reset(e.Cmd); kind == entry.KindSchema {
			if s, err := r.Schema(); err == nil {
				return string(s.Document)
			}
		}
	}
	t.Fatalf("%s has no schema", name)
	return ""
}

func makeBank(t testing.TB) *primary {
	const customers = 200
	return newPrimary(t, 1, 20).run(application{recordedSchema(t, "bank"), bank.Load(1, customers), bank.NewTraffic(2, customers).Next, nil, 4500})
}

func makeShop(t testing.TB) *primary {
	size := shop.Size{Warehouses: 2, Districts: 3, Customers: 15, Items: 60}
	return newPrimary(t, 2, 20).run(application{recordedSchema(t, "shop"), shop.Load(1, size), shop.NewTraffic(2, size).Next, nil, 3000})
}

func makeReservations(t testing.TB) *primary {
	size := reservations.Size{Events: 4, Rows: 12}
	traffic := reservations.NewTraffic(2, size)
	return newPrimary(t, 3, 60).run(application{reservations.Schema, reservations.Load(1, size), traffic.Next, traffic.Answer, 3500})
}

func makeJobs(t testing.TB) *primary {
	traffic := priorities.NewTraffic(2, 3)
	return newPrimary(t, 4, 60).run(application{priorities.Schema, priorities.Load(1, 3, 20), traffic.Next, traffic.Answer, 3500})
}

func makeRateLimit(t testing.TB) *primary {
	return newPrimary(t, 5, 200).run(application{recordedSchema(t, "ratelimit"), ratelimit.Load(), ratelimit.NewTraffic(2, 60).Next, nil, 3500})
}
