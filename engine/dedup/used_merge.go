package dedup

import (
	"slices"

	"lockstep/engine/keyspace"
)

// merger adds the sums of one commit to the stored ones. What it stores doesn't depend on how they are divided among commits.
type merger struct {
	*usedState
	store keyspace.Reader // has all earlier batches
	batch keyspace.Batch
	// written has the pages of the batch, which the store can't show yet.
	written map[usedPage][]byte
	buf     []byte
}

// add stores the new end of a tail, and does the work that is due with each full page. It returns what remains of the tail.
func (m *merger) add(tail []byte) ([]byte, error) {
	ids := m.idsWith(tail)
	firstChanged := m.pages()
	for m.pages() < ids/paging.pageSums {
		m.ids = (m.pages() + 1) * paging.pageSums
		if m.pages() == m.merged(0) {
			tail = m.endTail(tail)
		}
		for output, page := range m.steps() {
			if err := m.merge(output, page); err != nil {
				return nil, err
			}
		}
	}
	m.ids = ids
	m.writeTail(tail, max(firstChanged, m.merged(0)))
	m.batch.Set(keyspace.UsedKey(), m.append(nil))
	return tail, nil
}

// writeTail stores the pages of the tail from first on.
func (m *merger) writeTail(tail []byte, first int64) {
	pageBytes := paging.pageSums * sumBytes
	number := first
	for page := range slices.Chunk(tail[(first-m.merged(0))*pageBytes:], int(pageBytes)) {
		m.batch.Set(tailKey(number), page)
		number++
	}
}

// endTail makes a run of a full tail, and returns the sums after it.
func (m *merger) endTail(tail []byte) []byte {
	size := runPages(0)
	output := run{0, m.pages() - size}
	fullBytes := size * paging.pageSums * sumBytes
	pages := newPages(size)
	m.divide(tail[:fullBytes], output, pages)
	for i, page := range pages {
		m.write(output.page(int64(i)), page)
		m.batch.Delete(tailKey(output.first + int64(i)))
	}
	return slices.Delete(tail, 0, int(fullBytes))
}

// merge divides one page of each input among as many pages of the output. The last step deletes the inputs.
func (m *merger) merge(output run, number int64) error {
	pages := newPages(mergedRuns)
	for i := range int64(mergedRuns) {
		page, err := m.read(output.input(i).page(number))
		if err != nil {
			return err
		}
		m.divide(page, output, pages)
	}
	for i, page := range pages {
		m.write(output.page(number*mergedRuns+int64(i)), page)
	}
	if inputs := output.input(0); number == runPages(inputs.level)-1 {
		m.batch.DeleteRange(inputs.page(0).key(), inputs.page(runPages(output.level)).key())
	}
	return nil
}

// newPages returns empty pages with room for what nearly all of them will get.
func newPages(n int64) [][]byte {
	pages := make([][]byte, n)
	for i := range pages {
		pages[i] = make([]byte, 0, paging.pageSums*sumBytes*5/4)
	}
	return pages
}

// divide appends sums to their pages, which are neighbours in a run.
func (m *merger) divide(sums []byte, output run, pages [][]byte) {
	mask := int64(len(pages) - 1)
	for sum := range sumsOf(sums) {
		page := &pages[m.pageOf(sum, output.level)&mask]
		*page = append(*page, sum[:]...)
	}
}

func (m *merger) read(p usedPage) ([]byte, error) {
	if page, isWritten := m.written[p]; isWritten {
		return page, nil
	}
	return readPage(m.store, p, &m.buf)
}

func (m *merger) write(p usedPage, page []byte) {
	m.batch.Set(p.key(), page)
	if m.written == nil {
		m.written = map[usedPage][]byte{}
	}
	m.written[p] = page
}
