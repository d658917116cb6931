package load

import "strconv"

// sqlTransfers are the same transfers as two UPDATE statements. Each needs a request of its own.
type sqlTransfers struct{ *transfers }

func makeSQLTransfers(cfg *Options) workload { return sqlTransfers{makeTransfers(cfg).(*transfers)} }

func (t sqlTransfers) appendDocument(dst []byte, worker, number int) []byte {
	d := t.draw(worker, number)
	dst = t.appendID(append(dst, `{"id":"`...), worker, number)
	dst = append(dst, `","statements":[{"sql":"update accounts set balance = balance - ? where id = ? and balance >= ? returning balance","params":[`...)
	dst = t.appendAccount(append(strconv.AppendInt(dst, d.Amount, 10), `,"`...), d.From)
	dst = strconv.AppendInt(append(dst, `",`...), d.Amount, 10)
	dst = append(dst, `],"expect_changes":1},{"sql":"update accounts set balance = balance + ? where id = ? returning balance","params":[`...)
	dst = t.appendAccount(append(strconv.AppendInt(dst, d.Amount, 10), `,"`...), d.To)
	return append(dst, `"],"expect_changes":1}]}`...)
}

// UseSQL makes the workers send their transfers as SQL, or as procedures again. Audit sends all of them
// again in the last form. The workers must not be running, and must have their own connections.
func (b *Bank) UseSQL(on bool) {
	if b.load = b.transfers; on {
		b.load = sqlTransfers{b.transfers}
	}
	for _, w := range b.workers {
		w.load = b.load
	}
}
