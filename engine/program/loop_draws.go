package program

import (
	"regexp"
	"slices"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
)

var fixedDraw = regexp.MustCompile(`\btx\.(uuid|random)\(\s*\d+\s*\)`)

const (
	forRounds = "in every round of the loop; pass the round's position, as in each x, i in …, " +
		"or name the value with let before the loop if the rounds should share it"
	forElements = "for every element; pass the element's position, as in lists.range(size(list)).map(i, tx.uuid(i)), " +
		"or name the value with let first if the elements should share it"
)

// loopDraws finds a tx.uuid(0) that would give every round of a loop, or every element of a map, the same value. If the
// program also draws it outside of its loops, the rounds only refer to that value.
type loopDraws struct {
	outside []string
	inside  []loopDraw
}

type loopDraw struct {
	text   string
	at     tree.Cursor
	remedy string
}

func (d *loopDraws) note(at tree.Cursor, x *lang.Expr, isInLoop bool) {
	if !x.Draws() {
		return
	}
	repeated := x.RepeatedDraws()
	for _, text := range repeated {
		d.inside = append(d.inside, loopDraw{text, at, forElements})
	}
	for _, written := range fixedDraw.FindAllString(at.Node.Text, -1) {
		text := strings.Join(strings.Fields(written), "")
		switch i := slices.Index(repeated, text); {
		case i >= 0:
			repeated = slices.Delete(repeated, i, i+1)
		case isInLoop:
			d.inside = append(d.inside, loopDraw{text, at, forRounds})
		default:
			d.outside = append(d.outside, text)
		}
	}
}

func (d *loopDraws) mistakes() []schema.Problem {
	var ps tree.Problems
	for _, draw := range d.inside {
		if !slices.Contains(d.outside, draw.text) {
			draw.at.Problems = &ps
			draw.at.Fail(tree.Invalid, "%s has the same value %s", draw.text, draw.remedy)
		}
	}
	return ps.List()
}
