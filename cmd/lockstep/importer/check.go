package importer

import (
	"cmp"
	"context"
	"fmt"
	"io"
)

// Check reads the input as the import will, and fails if that would. A table from a wrong reading would
// block the next attempt. With mayReject, one good row is enough. Only a failure passes on the notes.
func (p *Proposal) Check(ctx context.Context, document []byte, mayReject bool, notify func(string)) (err error) {
	var notes []string
	defer func() {
		for i := 0; err != nil && i < len(notes); i++ {
			notify(notes[i])
		}
	}()
	keep := func(text string) { notes = append(notes, text) }
	m, err := p.Matcher(document, func(string) {})
	if err != nil {
		return err
	}
	size := p.input.Size()
	f, err := OpenFile(io.NewSectionReader(p.input, 0, size), FileOptions{Options: p.options, Matcher: m, Size: size, Notify: keep})
	if err != nil {
		return err
	}
	defer f.Close()
	var first *Rejection
	for good := false; ctx.Err() == nil; {
		rec, err := f.Next()
		switch {
		case err == io.EOF && first != nil:
			return fmt.Errorf("%w\nNothing was created, because no row can be read. Fix the input, or add the flags that say how to read it", first)
		case err == io.EOF:
			return nil
		case err != nil:
			return err
		case rec.Rejected != nil:
			rec.Rejected.Line = rec.Line
			first = cmp.Or(first, rec.Rejected)
		default:
			good = true
		}
		if good && mayReject {
			return nil
		} else if good && first != nil {
			return fmt.Errorf("%w\nNothing was created. Fix the row, or add --rejects FILE", first)
		}
	}
	return ctx.Err()
}

// CheckRejects fails if a new import can't use this file for its rejected rows.
func CheckRejects(name string) error { return new(rejects).use(name, func(string) {}) }
