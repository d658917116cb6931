//go:build numeric

package peers

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"lockstep/engine/value"
)

var (
	numericSeed  = flag.Uint64("numeric.seed", 1, "the seed of the random decimals")
	numericPairs = flag.Int("numeric.pairs", 100_000, "the number of pairs of random decimals")
)

// numericResults has the results in the order of decimalResults. PostgreSQL only rounds half up, so
// the other modes are built from its functions. With 200 digits, no quotient looks like a tie unless it is one.
const numericResults = `
create function rounded(x numeric, s int, mode text) returns numeric language sql immutable as $$
  select round(case mode
    when 'half_up' then round(y)
    when 'half_even' then case when abs(y % 1) = 0.5 then 2 * round(y * 0.5) else round(y) end
    when 'half_down' then sign(y) * ceil(abs(y) - 0.5)
    when 'up' then sign(y) * ceil(abs(y))
    when 'down' then trunc(y)
    when 'ceiling' then ceil(y)
    when 'floor' then floor(y)
  end * ('1e-' || s)::numeric, s) from (select x * ('1e' || s)::numeric y) shifted $$;
create function results(a numeric, b numeric, s int, mode text) returns text[] language sql immutable as $$
  select array[a, -a, abs(a), trim_scale(a), sign(a - b), a + b, a - b, a * b, round(a, s),
    rounded(a, s, mode), coalesce(rounded(round(a, 200) / nullif(b, 0), s, mode), 'NaN')]::text[] $$`

const noResult = "NaN"

func decimalResults(a, b value.Value, scale int, mode value.Rounding) []string {
	text := func(v value.Value, ok bool) string {
		if !ok {
			return noResult
		}
		return string(value.AppendDecimal(nil, v))
	}
	order, _ := value.Compare(a, b)
	return []string{text(a, true), text(value.NegDecimal(a), true), text(value.AbsDecimal(a), true), text(value.TrimDecimal(a), true),
		fmt.Sprint(order), text(value.AddDecimal(a, b)), text(value.SubDecimal(a, b)), text(value.MulDecimal(a, b)),
		text(value.RoundDecimal(a, scale, value.HalfUp)), text(value.RoundDecimal(a, scale, mode)), text(value.DivDecimal(a, b, scale, mode))}
}

// within38Digits applies our limit, which PostgreSQL doesn't have.
func within38Digits(text string) string {
	whole, fraction, _ := strings.Cut(text, ".")
	for len(strings.TrimLeft(whole, "-0"))+len(fraction) > 38 {
		var cut bool
		if fraction, cut = strings.CutSuffix(fraction, "0"); !cut {
			return noResult
		}
	}
	return strings.TrimSuffix(whole+"."+fraction, ".")
}

func TestDecimalsAgreeWithPostgreSQL(t *testing.T) {
	check := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	found, _, _, err := Find([]string{"postgresql"}, os.TempDir())
	check(err)
	peer, err := found[0](t.Context())
	check(err)
	defer func() { check(peer.Close()) }()
	postgres := peer.(*postgresPeer)
	_, err = postgres.client.Exec(t.Context(), numericResults)
	check(err)

	random := rand.New(rand.NewPCG(*numericSeed, 0))
	size := func() int { return random.IntN([]int{4, 4, 21, 39}[random.IntN(4)]) }
	draw := func() (string, value.Value) {
		digits, text := []string{"0123456789", "0123456789", "00025", "9"}[random.IntN(4)], []string{"", "-"}[random.IntN(2)]
		for range max(1, size()) {
			text += string(digits[random.IntN(len(digits))])
		}
		text += fmt.Sprint("e-", size())
		v, err := value.ParseDecimal(text)
		check(err)
		return text, v
	}
	var batch pgx.Batch
	for range *numericPairs {
		x, a := draw()
		y, b := draw()
		scale, mode := size(), value.Rounding(random.IntN(int(value.Floor)+1))
		batch.Queue("select results($1::text::numeric, $2::text::numeric, $3, $4)", x, y, scale, mode.String()).QueryRow(func(row pgx.Row) error {
			var want []string
			if err := row.Scan(&want); err != nil {
				return err
			}
			for i, got := range decimalResults(a, b, scale, mode) {
				if got != within38Digits(want[i]) {
					return fmt.Errorf("%s and %s, scale %d, %s: result %d is %s, and PostgreSQL has %s", x, y, scale, mode, i, got, want[i])
				}
			}
			return nil
		})
	}
	check(postgres.client.SendBatch(t.Context(), &batch).Close())
	t.Logf("%d pairs agree with PostgreSQL %s", *numericPairs, postgres.version)
}
