package lang

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"lockstep/engine/value"
)

// goZone has the rules of Go's library.
type goZone struct{ *time.Location }

func (z goZone) Offset(seconds int64) int32 {
	_, offset := time.Unix(seconds, 0).In(z.Location).Zone()
	return int32(offset)
}

func loadZone(t testing.TB, name string) goZone {
	l, err := time.LoadLocation(name)
	if err != nil {
		t.Fatal(err)
	}
	return goZone{l}
}

// newestEnv returns the environment of a schema with these functions and Berlin time.
func newestEnv(t testing.TB, functions ...Definition) *Env {
	zones := map[string]Zone{"Europe/Berlin": loadZone(t, "Europe/Berlin")}
	env, wrong, p := newScene(t).env.versions[NewestVersion].WithZones(zones).WithFunctions(functions)
	if p != nil {
		t.Fatal(wrong, p)
	}
	return env
}

// These zones have skipped or repeated midnight, or a whole day.
func TestADayStartsAtItsFirstInstant(t *testing.T) {
	for _, name := range []string{"Europe/Berlin", "America/Sao_Paulo", "America/Havana", "America/St_Johns", "America/Toronto", "Pacific/Apia", "Pacific/Kwajalein"} {
		z := loadZone(t, name)
		for midnight := int64(-20_000 * daySeconds); midnight < 22_000*daySeconds; midnight += daySeconds {
			if z.Offset(midnight-2*daySeconds) == z.Offset(midnight+2*daySeconds) {
				continue
			}
			reached := func(at int64) bool { return at+int64(z.Offset(at)) >= midnight }
			got := firstInstant(midnight, z)
			for earlier := got - 1; earlier > got-daySeconds; earlier -= 59 * 5 {
				if !reached(got) || reached(earlier) {
					t.Fatalf("%s: %v starts at %v", name, time.Unix(midnight, 0).UTC(), time.Unix(got, 0).In(z.Location))
				}
			}
		}
	}
}

func TestVersion7KeepsTheMeaningOfExpressions(t *testing.T) {
	s, random := newScene(t), rand.New(rand.NewPCG(7, 7))
	forms := []string{"(? + ?)", "(? * ?)", "(? - ?)", "-(?)", "(? < ?)", "(? == ?)", "(? != ?)", "(? in [?])", "[?, ?]", "sum(?)", "max(?)", "math.abs(?)", "math.least(?, ?)", "(?).sort()", "string(?)"}
	leaves := []string{"2", "date", "params.doc.big", "params.doc.a", "src.credit", "null", "[]", "tx.now", "2.5", "dyn('2')", "dyn('2.5')", "dyn('2026-03-01')"}
	scope := s.scope.With(Var{"date", Type{Kind: KInt}, 3})
	describe := func(version uint32, scope *Scope, src string) string {
		x, p := s.env.versions[version].Compile(src, scope, nil)
		if p != nil {
			return ""
		}
		v, ft, cost := s.eval(x, 1000)
		if ft != nil {
			ft.hint = ""
		}
		return fmt.Sprintln(x.Type(), x.Work(), string(value.AppendJSON(nil, v)), ft, cost)
	}
	accepted := 0
	for range 1500 {
		src := "?"
		for range 1 + random.IntN(2) {
			src = strings.Replace(src, "?", forms[random.IntN(len(forms))], 1)
		}
		for strings.Contains(src, "?") {
			src = strings.Replace(src, "?", leaves[random.IntN(len(leaves))], 1)
		}
		if was := describe(TimersVersion, scope, src); was != "" {
			accepted++
			if is := describe(ApplicationsVersion, scope, src); is != was {
				t.Errorf("%s was %q and is %q", src, was, is)
			}
			if is := describe(ApplicationsVersion, scope.ForMessages(), src); is != was {
				t.Errorf("the filter %s was %q and is %q", src, was, is)
			}
		}
	}
	if accepted < 300 {
		t.Errorf("only %d expressions compile", accepted)
	}
}

func TestFunctionsThatDoubleAreBounded(t *testing.T) {
	chain := func(n int, body string) []Definition {
		params := []Var{{Name: "x", Type: Type{Kind: KInt}}}
		list := []Definition{{"f0", params, "x"}}
		for i := 1; i < n; i++ {
			list = append(list, Definition{fmt.Sprint("f", i), params, strings.ReplaceAll(body, "?", fmt.Sprintf("f%d(x)", i-1))})
		}
		return list
	}
	s := newScene(t)
	s.env = newestEnv(t, chain(MaxFunctionDepth, "? + ?")...)
	if v, ft, _ := s.eval(s.compile(t, "f10(1)", nil), 100_000); ft != nil || v.Int() != 1024 {
		t.Errorf("got %v and %v, want 1024", v, ft)
	}
	if _, ft, _ := s.eval(s.compile(t, "f31(1) > 0 || true", nil), 100_000); ft == nil || ft.Kind != FaultCost {
		t.Errorf("got %v, want the end of the budget", ft)
	}
	for body, want := range map[string]string{"? + ?": "levels deep", "{'a': ?, 'b': ?}": "too many lists and maps", "[[?, ?]]": "too many lists and maps"} {
		if _, _, p := s.env.WithFunctions(chain(MaxFunctionDepth+1, body)); p == nil || !strings.Contains(p.Message, want) {
			t.Errorf("%s: got %v, want %q", body, p, want)
		}
	}
}

func FuzzFormat(f *testing.F) {
	for _, pattern := range []string{"%Y-%m-%d", "%-d%%", "%-", "000.00", "0."} {
		f.Add(pattern, int64(-1050))
	}
	f.Fuzz(func(t *testing.T, pattern string, n int64) {
		if text, _ := formatTime(value.CivilOf(n%value.MinTimestamp), true, pattern); len(text) > 2*len(pattern) {
			t.Errorf("%q gives more text than was charged: %q", pattern, text)
		}
		if text, ok := formatNumber(value.OfDecimal(n, 3), pattern); ok && len(pattern) < 100 {
			if back, err := value.ParseDecimal(text); err != nil || !value.Equal(back, value.OfDecimal(n, 3)) {
				t.Errorf("%q shows %d thousandths as %s", pattern, n, text)
			}
		}
	})
}

// The time of a unit shows whether the costs are fair. x-ordinary compares it with that of ordinary
// operations in the same moments, so that it means the same on a busy machine.
func BenchmarkDecimals(b *testing.B) {
	s := wideScene(b)
	ordinary := s.compile(b, "[params.to + '-' + src.id, string(src.balance)]", nil)
	for _, src := range wideOperations {
		x := s.compile(b, src, nil)
		b.Run(src, func(b *testing.B) {
			fastest := [2]float64{1e9, 1e9}
			for b.Loop() {
				for i, x := range []*Expr{x, ordinary} {
					s.frame.Meter = &Meter{Limit: 1 << 62}
					begin := time.Now()
					for range 1000 {
						x.Eval(s.frame)
					}
					fastest[i] = min(fastest[i], float64(time.Since(begin))/float64(s.frame.Meter.Used))
				}
			}
			b.ReportMetric(fastest[0], "ns/unit")
			b.ReportMetric(fastest[0]/fastest[1], "x-ordinary")
		})
	}
}

var wideOperations = []string{"decimal('19.99') * 3", "x + y", "x - y", "x * x", "x < y", "div(x, y, 37, 'up')", "div(x, x, 38, 'up')", "round(y, 2, 'up')",
	"string(y)", "decimal(string(y))", "double(y)", "y.format('0.00')", "sum(many)", "max(many)", "many.sort()", "many.isSorted()", "y in many", "many == many.reverse()"}

// wideScene has decimals beyond 64 bits, with different scales.
func wideScene(t testing.TB) *scene {
	s, decimal := newScene(t), Type{Kind: KDecimal}
	s.env, s.scope = newestEnv(t), s.scope.With(Var{"x", decimal, 3}, Var{"y", decimal, 4}, Var{"many", Type{Kind: KList, Elem: &decimal}, 5})
	s.frame.Slots[3], _ = value.ParseDecimal("1." + strings.Repeat("0", 37))
	s.frame.Slots[4], _ = value.ParseDecimal("1." + strings.Repeat("7", 30))
	many := make([]value.Value, 16)
	for i := range many {
		many[i], _ = value.ParseDecimal("1." + strings.Repeat("0", 20+i))
	}
	s.frame.Slots[5] = value.OfList(many)
	return s
}

// Allocations made wide decimals several times slower than their cost.
func TestWideDecimalsAllocateOnlyTheirResult(t *testing.T) {
	s := wideScene(t)
	s.frame.Meter = &Meter{Limit: 1 << 62}
	for src, most := range map[string]float64{"x < y": 0, "y in many": 0, "double(y)": 0, "x + y": 1, "x * x": 1, "string(y)": 1} {
		x := s.compile(t, src, nil)
		if n := testing.AllocsPerRun(10, func() { x.Eval(s.frame) }); n > most {
			t.Errorf("%s allocates %g times", src, n)
		}
	}
}

func TestMixedExpressionsHaveDecimals(t *testing.T) {
	s := newScene(t)
	var err error
	if s.env, err = NewMixedEnv(); err != nil {
		t.Fatal(err)
	}
	v, ft, _ := s.eval(s.compile(t, "[decimal(dyn('1.50')) * params.doc.a[0], n * 0.5]", nil), 1000)
	if got := string(value.AppendJSON(nil, v)); ft != nil || got != `["1.50",1.5]` {
		t.Errorf("got %s and %v", got, ft)
	}
}
