package engine_test

import (
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/feed"
	"lockstep/engine/program"
)

// follow lists the feed without ids and times, as a reader with limited rights gets it.
func (s dropScene) follow(after uint64, seen *program.Compiled) (lines []string) {
	s.t.Helper()
	err := s.view().Follow(after, seen, func(e *feed.Event) bool {
		for i := range e.Changes {
			e.Changes[i].HideReplaced()
		}
		_, rest, _ := strings.Cut(string(e.AppendJSON(nil)), `"changes":`)
		lines = append(lines, strings.TrimPrefix(rest, `[],"emitted":[],"schema":`))
		return true
	})
	if err != nil {
		s.t.Fatal(err)
	}
	return lines
}

func TestTheFeedTellsOfSchemaChanges(t *testing.T) {
	s := newPriceScene(t, engine.FormatServices)
	const cost = `, cost: {type: int, renamed_from: price, from: old.price}`
	s.evolve("tables: {" + priced("t: {", cost) + "}\ntopics: {news: {}}")
	s.evolve("tables: {" + priced("t: {", "") + "," + priced("u: {", "") + "}")
	s.want(s.restore("t.cost", "", 0), "applied: true")
	s.want(s.restore("u", "old", 0), "applied: true")
	want := []string{
		`[{"op":"dropped","table":"u"},{"op":"converted","table":"t","column":"cost"},{"op":"created","topic":"news"}]}`,
		`[{"op":"dropped","topic":"news"},{"op":"dropped","table":"t","column":"cost"},{"op":"created","table":"u"}]}`,
		`[{"op":"restored","table":"t","column":"cost"}]}`,
		`[{"op":"restored","table":"old"}]}`,
	}
	for i := range want {
		if got := s.follow(uint64(2+i), nil); strings.Join(got, "\n") != strings.Join(want[i:], "\n") {
			t.Errorf("after %d: got\n%s", 2+i, strings.Join(got, "\n"))
		}
	}
}

func TestAColumnHasTheHistoryOfItsConversionsButNotOfItsNamesake(t *testing.T) {
	s := newPriceScene(t, engine.FormatDrops)
	s.evolve("tables: {" + priced("t: {", inCents) + "," + priced("u: {", "") + "}")
	s.evolve("tables: {" + priced("t: {", inCents) + "," + priced("u: {", plainPrice) + "}")
	s.want(s.follow(1, nil)[0], `"table":"t","op":"insert","key":[1],"new":{"id":1,"price":5}`, `"table":"u","op":"insert","key":[1],"new":{"id":1}`)
}

func TestAGroupWithoutHistoryTellsWhatItCan(t *testing.T) {
	s := newPriceScene(t, engine.FormatHistory-1)
	seen := s.machine.Compiled()
	s.tables(priced("u: {", plainPrice))
	s.tables(priced("t: {", ", name: {type: string}") + "," + priced("u: {", plainPrice))
	s.want(strings.Join(s.follow(2, seen), ""), `[{"op":"dropped","table":"t"},{"op":"created","table":"t"}]`)
	for _, format := range []uint32{engine.FormatHistory - 1, engine.FormatGuards} {
		s.apply(entry.Encode(&entry.Format{TimeMillis: s.millis, Version: format}))
		var numbers []uint32
		err := s.view().Events(1, func(e *feed.Event) bool {
			for _, c := range e.Changes {
				numbers = append(numbers, c.Number)
			}
			return true
		})
		if err != nil || len(numbers) != 2 || numbers[0] != 0 || numbers[1] != seen.Table("u").ID {
			t.Errorf("format %d: the changes belong to the tables %v: %v", format, numbers, err)
		}
	}
}

func TestTheFeedTellsOfATableThatTakesAUsedName(t *testing.T) {
	s := newPriceScene(t, engine.FormatServices)
	s.evolve("tables: {" + priced("u: {", plainPrice) + "}")
	s.evolve("tables: {" + priced("t: {renamed_from: u,", plainPrice) + "}")
	if got := strings.Join(s.follow(2, nil), " "); got != `[{"op":"dropped","table":"t"}]} [{"op":"restored","table":"t"}]}` {
		t.Error(got)
	}
}
