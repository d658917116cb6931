package cli

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"
	"golang.org/x/term"
	"golang.org/x/text/width"
)

// Widths, in the terminal's cells.
const (
	columnGap = 2
	// minColumnWidth keeps enough of a text to recognize it.
	minColumnWidth = 12
	// maxHeadingWidth keeps our own headings whole. Those of SQL may be long expressions.
	maxHeadingWidth = 20
	// maxWordWidth is the widest word that is shown whole or not at all. It covers UUIDs, times and decimals.
	maxWordWidth = 40
)

const ellipsis = "…"

// keyHeadings mark the columns that people copy into their next command. They are never cut.
var keyHeadings = []string{"ID", "KEY", "RECEIPT", "TOKEN", "DIGEST", "FILE", "PATH"}

var number = regexp.MustCompile(`^"?-?[0-9][0-9.]*([eE][-+]?[0-9]+)?"?$`)

// fitting is what an App knows about cutting tables.
type fitting struct {
	wanted bool // the command has --wide, and it is off
	said   bool // the user was told about --wide
}

// AddWideFlag adds --wide to a command. Only the tables of such commands are cut.
func AddWideFlag(cmd *cobra.Command) {
	cmd.Flags().Bool("wide", false, "don't cut tables to the terminal's width")
}

func wantsFit(cmd *cobra.Command) bool {
	f := cmd.Flag("wide")
	return f != nil && f.Value.String() == "false"
}

// screen is a terminal whose tables must fit its width.
type screen struct {
	io.Writer
	width int
	cut   bool
}

func screenOf(w io.Writer) *screen {
	if e, ok := w.(escaper); ok {
		return screenOf(e.to)
	}
	s, _ := w.(*screen)
	return s
}

func (a *App) screenWidth() (width int) {
	if f, ok := Unescaped(a.Out).(*os.File); ok && a.fitting.wanted {
		width, _, _ = term.GetSize(int(f.Fd())) // it fails for files and pipes
	}
	return width
}

// CutsTables reports whether Show fits tables to a terminal.
func (a *App) CutsTables() bool { return a.screenWidth() > 0 }

// fitted calls show with the standard output. If that cuts a table, it says once how to see everything.
func (a *App) fitted(show func(io.Writer) error) error {
	s := &screen{Writer: a.Out, width: a.screenWidth()}
	if s.width <= 0 {
		return show(a.Out)
	}
	err := show(s)
	if s.cut && !a.fitting.said {
		a.fitting.said = true
		fmt.Fprintln(a.Err, "Cut at "+ellipsis+" to fit the terminal: --wide shows everything.")
	}
	return err
}

// fit returns the rows with the widest columns cut. If that isn't enough, a column of ellipses
// replaces the last ones that aren't preferred. The first row has the headings.
func (s *screen) fit(rows [][]string, preferred ...string) [][]string {
	widths := columnWidths(rows, displayWidth)
	if lineWidth(widths) <= s.width {
		return rows
	}
	least := s.leastWidths(rows, widths)
	kept, room := byImportance(rows[0], len(widths), preferred), s.width
	for len(kept) > 0 && lineWidth(pick(least, kept)) > room {
		kept, room = kept[:len(kept)-1], s.width-columnGap-displayWidth(ellipsis)
	}
	if len(kept) == 0 { // not even the key fits, so the lines must wrap
		return rows
	}
	slices.Sort(kept)
	limits, widths := pick(least, kept), pick(widths, kept)
	for spare := room - lineWidth(limits); spare > 0; spare-- {
		narrowest := -1
		for i := range limits {
			if limits[i] < widths[i] && (narrowest < 0 || limits[i] < limits[narrowest]) {
				narrowest = i
			}
		}
		if narrowest >= 0 {
			limits[narrowest]++
		}
	}
	s.cut = true
	fitted := make([][]string, len(rows))
	for r, row := range rows {
		for i, cell := range pick(row, kept) {
			fitted[r] = append(fitted[r], cutCell(cell, limits[i]))
		}
		if len(row) > len(fitted[r]) {
			fitted[r] = append(fitted[r], ellipsis)
		}
	}
	return fitted
}

// byImportance returns the positions of all columns, the preferred ones first.
func byImportance(headings []string, columns int, preferred []string) (order []int) {
	for _, heading := range preferred {
		if i := slices.Index(headings, heading); i >= 0 {
			order = append(order, i)
		}
	}
	for i := range columns {
		if !slices.Contains(order, i) {
			order = append(order, i)
		}
	}
	return order
}

// pick returns the items at some positions. A row may be too short for the last ones.
func pick[T any](items []T, positions []int) (picked []T) {
	for _, i := range positions {
		if i < len(items) {
			picked = append(picked, items[i])
		}
	}
	return picked
}

func lineWidth(widths []int) int {
	sum := columnGap * (len(widths) - 1)
	for _, w := range widths {
		sum += w
	}
	return sum
}

// leastWidths returns how narrow each column may become.
func (s *screen) leastWidths(rows [][]string, widths []int) []int {
	least := columnWidths(rows, leastWidth)
	for i, heading := range rows[0] {
		if least[i] = max(least[i], min(displayWidth(heading), maxHeadingWidth)); slices.Contains(keyHeadings, heading) {
			least[i] = widths[i]
		}
	}
	// The first column names the rows, unless it is long prose.
	prose := slices.ContainsFunc(rows[1:], func(row []string) bool { return len(row) > 0 && strings.Contains(row[0], " ") })
	if len(widths) > 1 && (!prose || widths[0] <= s.width/2) {
		least[0] = widths[0]
	}
	return least
}

// leastWidth returns the room for a number, or for a text's first word and an ellipsis.
func leastWidth(cell string) int {
	whole, first := displayWidth(cell), displayWidth(cell[:wordEnd(cell, 0)])
	switch {
	case number.MatchString(cell):
		return whole
	case first > maxWordWidth:
		return minColumnWidth
	}
	return min(whole, max(first+displayWidth(ellipsis), minColumnWidth))
}

// wordEnd returns the position after the next space or comma. A comma between digits may be part of a number.
func wordEnd(text string, from int) int {
	digit := func(i int) bool { return i >= 0 && i < len(text) && '0' <= text[i] && text[i] <= '9' }
	for i := from; i < len(text); i++ {
		if text[i] == ' ' || text[i] == ',' && !(digit(i-1) && digit(i+1)) {
			return i + 1
		}
	}
	return len(text)
}

// cutCell ends a text with an ellipsis if it is wider than limit. It cuts between words, so that
// no number or name reads as another. Only a very long word is split, and never among digits.
func cutCell(cell string, limit int) string {
	if displayWidth(cell) <= limit {
		return cell
	}
	at, room := 0, limit-displayWidth(ellipsis)
	word := cell[:wordEnd(cell, 0)]
	for displayWidth(word) <= room {
		at, room = at+len(word), room-displayWidth(word)
		word = cell[at:wordEnd(cell, at)]
	}
	if displayWidth(word) <= maxWordWidth {
		return cell[:at] + ellipsis
	}
	for i, r := range word {
		if room -= runeWidth(r); room < 0 {
			word = word[:i]
			break
		}
	}
	return cell[:at] + strings.TrimRight(word, "0123456789.,+-") + ellipsis
}

// displayWidth returns the cells that a terminal needs for a text. It may be too large for joined emoji.
func displayWidth(text string) (cells int) {
	for _, r := range text {
		cells += runeWidth(r)
	}
	return cells
}

func runeWidth(r rune) int {
	switch {
	case r < 0x300, r == '\ufe0f': // the latter widens the symbol before it to an emoji
		return 1
	case unicode.In(r, unicode.Mn, unicode.Me, unicode.Cf):
		return 0
	}
	if kind := width.LookupRune(r).Kind(); kind == width.EastAsianWide || kind == width.EastAsianFullwidth {
		return 2
	}
	return 1
}
