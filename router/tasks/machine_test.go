package tasks

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
)

// TestTranscripts runs the machine on a simulated clock.
func TestTranscripts(t *testing.T) {
	datadriven.Walk(t, "testdata/transcripts", func(t *testing.T, path string) {
		s := &transcript{now: time.Unix(0, 0), programs: map[uint64]error{}, proofs: strings.HasSuffix(path, "steady")}
		allow := Allow{Commands: []string{"/bin/sweep", "/bin/check"}, Hosts: []string{"hooks.example.org"}, Deployed: true}
		s.machine = NewMachine(Times{Lease: 3 * time.Second, LeaseStop: time.Second}, func(h *Held) (Setup, error) {
			return Setup{}, cmp.Or(allow.Refuse(h.Definition), s.programs[h.Version])
		})
		datadriven.RunTest(t, path, s.command)
	})
}

type transcript struct {
	now      time.Time
	machine  *Machine
	held     []Held
	programs map[uint64]error // by version
	verbose  bool             // show versions, trials, failures and who serves
	proofs   bool             // also show what is unproven
}

func (s *transcript) at(seconds string) time.Time {
	f, err := strconv.ParseFloat(seconds, 64)
	if err != nil {
		panic(err)
	}
	return time.Unix(0, 0).Add(time.Duration(f * float64(time.Second)))
}

func (s *transcript) command(t *testing.T, d *datadriven.TestData) string {
	var number uint64
	var text string
	d.MaybeScanArgs(t, "id", &number)
	d.MaybeScanArgs(t, "how", &text)
	text = strings.ReplaceAll(text, "_", " ")
	group := "bank"
	d.MaybeScanArgs(t, "group", &group)
	var seconds string
	if d.MaybeScanArgs(t, "at", &seconds); seconds != "" {
		s.now = s.at(seconds)
	}
	switch d.Cmd {
	case "hold": // hold task=NAME epoch=N [reason=] [version=] [trial], the definition below
		s.hold(t, d)
	case "lose":
		var reason string
		d.ScanArgs(t, "reason", &reason)
		lost := map[Key]string{}
		for _, h := range s.held {
			lost[h.Key] = reason
		}
		s.held = nil
		s.machine.Hold(s.now, nil, lost)
	case "reach":
		s.machine.Confirmed(s.now, s.now, group)
	case "program": // program version=N [pending|how=]
		var version uint64
		d.ScanArgs(t, "version", &version)
		s.programs[version] = nil
		if d.HasArg("pending") {
			s.programs[version] = fmt.Errorf("the program is %w", ErrPending)
		} else if text != "" {
			s.programs[version] = errors.New(text)
		}
		s.machine.Tick(s.now)
	case "started":
		s.machine.Started(s.now, number, 1)
	case "verified":
		s.machine.Verified(s.now, number, text)
	case "exited":
		s.machine.Exited(s.now, number, text)
	case "left":
		s.machine.Left(s.now, number, text)
	case "inherit": // inherit epoch=N
		d.ScanArgs(t, "epoch", &number)
		s.machine.Inherit(Key{group, "app"}, number)
	case "fenced": // fenced epoch=N [ended|how=]
		d.ScanArgs(t, "epoch", &number)
		s.machine.Fenced(s.now, Fence{Key{group, "app"}, number}, d.HasArg("ended"), text)
	case "probed":
		s.machine.Probed(s.now, number, text)
	case "called":
		s.machine.Called(s.now, number, text)
	case "until": // time passes, with or without a majority
		return s.until(t, d)
	default:
		t.Fatalf("unknown command %s", d.Cmd)
	}
	return s.show()
}

func (s *transcript) hold(t *testing.T, d *datadriven.TestData) {
	h := Held{Key: Key{Group: "bank"}, Reason: "normal", Version: 1, OnTrial: d.HasArg("trial")}
	d.ScanArgs(t, "task", &h.Task)
	d.ScanArgs(t, "epoch", &h.Epoch)
	d.MaybeScanArgs(t, "reason", &h.Reason)
	d.MaybeScanArgs(t, "version", &h.Version)
	def, err := Parse([]byte(strings.Replace(d.Input, "{deployed, ", archive, 1)))
	if err != nil {
		t.Fatal(err)
	}
	h.Definition, s.verbose = def, def.Program != nil
	s.held = []Held{h}
	s.machine.Hold(s.now, s.held, nil)
}

func (s *transcript) until(t *testing.T, d *datadriven.TestData) string {
	var seconds string
	d.ScanArgs(t, "time", &seconds)
	end := s.at(seconds)
	var out strings.Builder
	for {
		next := s.machine.Next()
		if d.HasArg("reached") {
			if tick := s.now.Add(time.Second); next.IsZero() || tick.Before(next) {
				next = tick
			}
		}
		if next.IsZero() || next.After(end) {
			s.now = end
			break
		}
		s.now = next
		s.machine.Tick(s.now)
		if d.HasArg("reached") {
			s.machine.Confirmed(s.now, s.now, "bank")
		}
		s.effects(&out)
	}
	out.WriteString(s.show())
	return out.String()
}

func (s *transcript) clock(t time.Time) string {
	return strconv.FormatFloat(t.Sub(time.Unix(0, 0)).Seconds(), 'f', -1, 64) + "s"
}

func (s *transcript) effects(out *strings.Builder) {
	for _, e := range s.machine.Effects() {
		switch {
		case e.Start != nil:
			fmt.Fprintf(out, "%s start %d: %s, epoch %d, %s\n", s.clock(s.now), e.Start.Run, strings.Join(e.Start.Held.Definition.Run, " "), e.Start.Held.Epoch, e.Start.Held.Reason)
		case e.Signal != nil && e.Signal.Kill:
			fmt.Fprintf(out, "%s kill %d\n", s.clock(s.now), e.Signal.Run)
		case e.Signal != nil:
			fmt.Fprintf(out, "%s terminate %d\n", s.clock(s.now), e.Signal.Run)
		case e.Probe != nil:
			fmt.Fprintf(out, "%s probe %d within %v\n", s.clock(s.now), e.Probe.Run, e.Probe.Timeout)
		case e.Verify != nil:
			fmt.Fprintf(out, "%s verify %d within %v\n", s.clock(s.now), e.Verify.Verify, e.Verify.Timeout)
		case e.Fence != nil:
			fmt.Fprintf(out, "%s fence epoch %d\n", s.clock(s.now), e.Fence.Epoch)
		case e.Call != nil:
			fmt.Fprintf(out, "%s call %d: %s, epoch %d, %s\n", s.clock(s.now), e.Call.Call, e.Call.Event, e.Call.Held.Epoch, e.Call.Reason)
		}
	}
}

func (s *transcript) show() string {
	var out strings.Builder
	s.effects(&out)
	for _, st := range s.machine.States() {
		fmt.Fprintf(&out, "%s %s", st.Task, st.Phase)
		if st.Epoch != 0 {
			fmt.Fprintf(&out, " epoch %d", st.Epoch)
		}
		if st.Restarts > 0 {
			fmt.Fprintf(&out, ", restarts %d", st.Restarts)
		}
		if st.Exit != "" {
			fmt.Fprintf(&out, ", last: %s", st.Exit)
		}
		if st.Health != "" {
			fmt.Fprintf(&out, ", %s", st.Health)
		}
		if !st.Next.IsZero() {
			fmt.Fprintf(&out, ", next %s", s.clock(st.Next))
		}
		if st.Detail != "" {
			fmt.Fprintf(&out, " (%s)", st.Detail)
		}
		out.WriteByte('\n')
		if s.verbose {
			s.showVersion(&out, st)
		}
	}
	if s.machine.Idle() {
		out.WriteString("nothing\n")
	}
	return out.String()
}

func (s *transcript) showVersion(out *strings.Builder, st State) {
	fmt.Fprintf(out, "  version %d", st.Version)
	if s.now.Before(s.machine.Serving()[st.Task]) {
		out.WriteString(", serving")
	}
	if st.Unproven && s.proofs {
		out.WriteString(", unproven")
	}
	if st.Trial != "" {
		out.WriteString(strings.TrimSuffix(", trial "+st.Trial+": "+st.TrialDetail, ": "))
	}
	for _, f := range s.machine.recentFailures() {
		fmt.Fprintf(out, ", reports %d failures", f.Count)
	}
	out.WriteByte('\n')
}
