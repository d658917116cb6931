package report

import "strings"

// labels has the wording that reports show for the names and settings in results. The stored names
// can't be improved in place: results of different versions are matched by them.
var labels = strings.NewReplacer(
	"transactions a request", "transactions per request",
	"transfers a request", "transfers per request",
	"one a request", "one per request",
	"requests a second", "requests per second",
	"s a turn", "s per turn",
	"a second are begun, and latency counts from then", "start per second, and latency counts from the scheduled start",
	"is unchanged, again until it is", "is unchanged; otherwise it tries again",
	"an empty HTTP handler", "empty HTTP handler",
	"to keep 4 kB on the disk", "disk sync of 4 kB",
	"what is kept", "durability",
	"no conflict", "other than conflicts",
	"the change held after", "time until the change took effect",
	"the copy was there after", "time until the copy was complete",
	"the new copy needs", "data to copy",
	"between two strikes", "time between kills",
	"links between nodes are spoilt", "links between nodes have faults",
	"packets are late by", "packet delay",
	"packets are lost", "packet loss",
	", where they are", ", during that fault",
	"new faults for", "time in which faults begin",
	"whole again", "recovery",
	"in doubt", "unknown outcomes",
)

// shown returns the result as a report shows it: with labels, and without figures if a check failed.
func (r Result) shown() Result {
	r = r.checked()
	r.Settings, r.Machine = labelled(r.Settings), labelled(r.Machine)
	var figures []Figure
	for _, f := range r.Figures {
		f.Name = labels.Replace(f.Name)
		figures = append(figures, f)
	}
	r.Figures = figures
	return r
}

func labelled(facts []Fact) (all []Fact) {
	for _, f := range facts {
		all = append(all, Fact{labels.Replace(f.Name), labels.Replace(f.Value)})
	}
	return all
}
