package trial

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/bench/internal/harness"
)

// Stroke is a fault or an operator's action in a storm. The strokes of a wave overlap.
type Stroke struct {
	Wave  int
	After time.Duration // since the wave began
	For   time.Duration // duration; 0: as long as it takes
	Fault string
	Nodes []int // the affected nodes, from 1
}

// String returns the stroke's line in a list.
func (s Stroke) String() string {
	nodes := "-"
	if len(s.Nodes) > 0 {
		nodes = strings.Trim(strings.ReplaceAll(fmt.Sprint(s.Nodes), " ", ","), "[]")
	}
	return fmt.Sprintf("%d %v %v %s %s", s.Wave, s.After, s.For, s.Fault, nodes)
}

// ParseStorm reads a list of strokes, one per line. A # begins a comment.
func ParseStorm(r io.Reader) (all []Stroke, err error) {
	lines := bufio.NewScanner(r)
	for number := 1; lines.Scan(); number++ {
		text, _, _ := strings.Cut(lines.Text(), "#")
		fields := strings.Fields(text)
		if len(fields) == 0 {
			continue
		}
		s, err := parseStroke(fields)
		if err != nil {
			return nil, fmt.Errorf("line %d of the list: %w: a stroke is WAVE AFTER FOR FAULT NODES, as in \"3 500ms 2s kill 1,2\"", number, err)
		}
		if len(all) > 0 && s.Wave < all[len(all)-1].Wave {
			return nil, fmt.Errorf("line %d of the list: wave %d comes after wave %d: put them in order", number, s.Wave, all[len(all)-1].Wave)
		}
		all = append(all, s)
	}
	if err := lines.Err(); err != nil {
		return nil, fmt.Errorf("reading the list: %w", err)
	}
	return all, nil
}

func parseStroke(fields []string) (s Stroke, err error) {
	if len(fields) != 5 {
		return s, fmt.Errorf("%d words", len(fields))
	}
	if s.Wave, err = strconv.Atoi(fields[0]); err != nil {
		return s, err
	}
	if s.After, err = time.ParseDuration(fields[1]); err != nil {
		return s, err
	}
	if s.For, err = time.ParseDuration(fields[2]); err != nil {
		return s, err
	}
	if s.After < 0 || s.For < 0 || s.After > longestFault || s.For > longestFault {
		return s, fmt.Errorf("after %v for %v: must be 0 to %v", s.After, s.For, longestFault)
	}
	s.Fault = fields[3]
	f, err := harness.Find("fault", s.Fault, stormFaults())
	if err != nil {
		return s, err
	}
	for word := range strings.SplitSeq(strings.TrimPrefix(fields[4], "-"), ",") {
		if word == "" {
			break
		}
		node, err := strconv.Atoi(word)
		if err != nil || node < 1 || node > stormNodes {
			return s, fmt.Errorf("node %q: must be 1 to %d", word, stormNodes)
		}
		s.Nodes = append(s.Nodes, node)
	}
	if n := len(s.Nodes); n > f.most || n == 0 && f.most > 0 {
		return s, fmt.Errorf("%s affects %d nodes: must be %d to %d", s.Fault, n, min(1, f.most), f.most)
	}
	return s, nil
}

// drawWave draws the strokes of a wave. The same arguments always give the same wave.
func drawWave(seed uint64, wave int, faults []stormFault, longest time.Duration) []Stroke {
	random := rand.New(rand.NewPCG(seed, uint64(wave)))
	var all []Stroke
	free := random.Perm(stormNodes) // no two strokes affect the same process
	taken := map[realm]bool{}
	for range 1 + random.IntN(3) {
		f := faults[random.IntN(len(faults))]
		if taken[f.realm] && f.realm != processes || len(all) > 0 && f.realm == files {
			continue
		}
		s := Stroke{Wave: wave, Fault: f.name, After: time.Duration(random.Int64N(int64(time.Second))).Round(time.Millisecond)}
		if f.lasts {
			s.For = drawTime(random, min(longest, f.atMost()))
		}
		victims := f.victims(random)
		if f.realm == network {
			s.Nodes = random.Perm(stormNodes)[:victims]
		} else {
			victims = min(victims, len(free))
			s.Nodes, free = free[:victims:victims], free[victims:]
		}
		if victims == 0 && f.most > 0 {
			continue
		}
		s.Nodes = slices.Clone(s.Nodes)
		for i := range s.Nodes {
			s.Nodes[i]++
		}
		slices.Sort(s.Nodes)
		taken[f.realm] = true
		if all = append(all, s); f.realm == files {
			break // it must be the only one: a node that loses its data needs the others
		}
	}
	slices.SortFunc(all, func(a, b Stroke) int { return cmp.Compare(a.After, b.After) })
	return all
}

// drawTime draws a duration. Short and long ones are equally frequent (a logarithmic distribution).
func drawTime(random *rand.Rand, longest time.Duration) time.Duration {
	const shortest = float64(100 * time.Millisecond)
	return time.Duration(shortest * math.Pow(float64(longest)/shortest, random.Float64())).Round(time.Millisecond)
}
