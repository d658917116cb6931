package sql

import (
	"errors"
	"math"
	"slices"

	"github.com/ncruces/go-sqlite3"
)

// percentile computes median(x) and percentile_cont(x, fraction). The library has both, but we
// couldn't limit their memory.
type percentile struct {
	run      *run
	fraction float64
	numbers  []float64
}

const numberBytes = 16 // a list has room to grow

func (p *percentile) Step(ctx sqlite3.Context, args ...sqlite3.Value) {
	if p.fraction = 0.5; len(args) > 1 {
		p.fraction = args[1].Float()
	}
	switch kind := args[0].NumericType(); {
	case kind == sqlite3.NULL:
	case kind == sqlite3.TEXT || kind == sqlite3.BLOB || p.fraction < 0 || p.fraction > 1:
		ctx.ResultError(errors.New("median and percentile_cont need numbers, and a fraction from 0 to 1"))
	case p.run.reserve(numberBytes) != nil:
		ctx.ResultError(sqlite3.INTERRUPT)
	default:
		p.numbers = append(p.numbers, args[0].Float())
	}
}

func (p *percentile) Value(ctx sqlite3.Context) {
	if len(p.numbers) == 0 || p.run.charge(uint64(len(p.numbers))) != nil || p.fraction < 0 || p.fraction > 1 {
		return
	}
	slices.Sort(p.numbers)
	at := p.fraction * float64(len(p.numbers)-1)
	low, high := p.numbers[int(at)], p.numbers[int(math.Ceil(at))]
	ctx.ResultFloat(low + (high-low)*(at-math.Floor(at)))
}

// Close is called by the library after the last Value.
func (p *percentile) Close() error {
	p.run.memory -= numberBytes * len(p.numbers)
	return nil
}
