package load

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/router/client"
)

// Bank is a pool of workers that send transfers between accounts of their own. Most runs use it as
// their load.
type Bank struct {
	*Pool
	cluster   *cluster.Cluster
	group     string
	transfers *transfers
	progress  func(string)
}

// BankConfig configures a Bank.
type BankConfig struct {
	Group       string // must have the procedures open and transfer; empty: the cluster's
	Accounts    int
	Bulk        bool // the group has bank.Schema, so many accounts can be inserted without the procedure
	Connections int  // number of workers
	Seed        uint64
	Progress    func(string) // nil: none
}

// OpenBank creates the accounts. The workers don't run yet.
func OpenBank(ctx context.Context, c *cluster.Cluster, cfg BankConfig) (*Bank, error) {
	b := &Bank{cluster: c, group: cmp.Or(cfg.Group, c.Group), transfers: newTransfers(cfg.Seed, cfg.Accounts), progress: OrDiscard(cfg.Progress)}
	s, err := connect(c, b.group, cfg.Connections+loadConnections+historyClients)
	if err != nil {
		return nil, err
	}
	if err := openAccounts(ctx, b.transfers, s, cfg.Bulk, b.progress); err != nil {
		s.close()
		return nil, err
	}
	b.Pool = newPool(b.transfers, s, cfg.Connections)
	return b, nil
}

// Close closes the connections.
func (b *Bank) Close() { b.servers.close() }

// Account returns the id of the i-th account.
func (b *Bank) Account(i int) string { return string(b.transfers.appendAccount(nil, i)) }

// Balances reads the balances. If accounts are missing, the result is shorter.
func (b *Bank) Balances(ctx context.Context) ([]int64, error) {
	return readBalances(ctx, b.cluster, b.group, b.transfers)
}

// Revision returns the group's newest revision.
func (b *Bank) Revision(ctx context.Context) (uint64, error) {
	page, err := b.cluster.Client().Rows(ctx, b.group, "accounts", client.PageOptions{Limit: 1})
	if err != nil {
		return 0, fmt.Errorf("reading the revision of %s: %w", b.group, err)
	}
	return page.Revision, nil
}

// Load sends count other transactions to the group, in batches. Each must commit. document appends
// the i-th of them with the given id, and what names them in messages.
func (b *Bank) Load(ctx context.Context, what string, count, batch int, document func(dst, id []byte, i int) []byte) error {
	return sequence{what: what, run: NewRun(), count: count, workers: loadConnections, batch: batch, document: document}.send(ctx, b.servers, b.progress)
}

// NewHistory creates registers in the group, for clients that run beside the transfers.
func (b *Bank) NewHistory(ctx context.Context, cells CellForm) (*History, error) {
	h := newHistory(b.cluster, b.group, b.servers, b.transfers.seed, cells)
	return h, h.prepare(ctx)
}

// CheckBalances checks the balances against the acknowledged transfers. The workers must have ended.
func (b *Bank) CheckBalances(ctx context.Context) (check.Results, error) {
	balances, err := b.Balances(ctx)
	return b.transfers.checkAll(b.book(), balances), err
}

// Audit checks the outcomes, the balances and the copies. The workers must have ended.
func (b *Bank) Audit(ctx context.Context) (check.Results, error) {
	checks, _, err := b.audit(ctx, MaxResend)
	return checks, err
}

// AuditTransfers is Audit without the copies.
func (b *Bank) AuditTransfers(ctx context.Context) (check.Results, error) {
	checks, err := auditBook(ctx, b.load, b.servers, b.book(), MaxResend, b.progress)
	if err != nil {
		return nil, err
	}
	balances, err := b.CheckBalances(ctx)
	if b.Commits() == 0 && err == nil {
		err = errors.New("no transfer committed")
	}
	return append(checks, balances...), err
}

// AuditUnseen checks the total and the copies after transfers whose outcomes bench has not seen.
func (b *Bank) AuditUnseen(ctx context.Context) (check.Results, error) {
	balances, err := b.Balances(ctx)
	if err != nil {
		return nil, err
	}
	copies, err := b.cluster.CheckCopies(ctx, b.group)
	return append(check.Results{checkMoney(b.transfers, balances)}, copies...), err
}

// audit sends up to `most` acknowledged transfers again. It also returns the balances.
func (b *Bank) audit(ctx context.Context, most int) (check.Results, []int64, error) {
	checks, err := auditBook(ctx, b.load, b.servers, b.book(), most, b.progress)
	if err != nil {
		return nil, nil, err
	}
	b.progress("checking the balances")
	balances, err := b.Balances(ctx)
	if err != nil {
		return nil, nil, err
	}
	checks = append(checks, b.transfers.checkAll(b.book(), balances)...)
	b.progress("comparing the copies")
	copies, err := b.cluster.CheckCopies(ctx, b.group)
	return append(checks, copies...), balances, err
}

// AuditLedger is Audit for a schema in which each transfer leaves a row in the table ledger. First
// it sends up to `most` acknowledged transfers again. Then the ledger must show that none was
// executed twice.
func (b *Bank) AuditLedger(ctx context.Context, most int) (check.Results, error) {
	answers := b.book()
	checks, balances, err := b.audit(ctx, max(1, min(most, answers.size())))
	if err != nil {
		return nil, err
	}
	b.progress("reading the ledger")
	rows, quiet, err := readLedger(ctx, b.cluster, b.group, b.transfers)
	if err != nil {
		return nil, err
	}
	var f check.Finding
	if !quiet {
		f.Add("the revision changed while the ledger was read, without any writes")
	}
	return append(checks,
		f.Result("quiet_at_the_end", "no transaction is executed after the last answer"),
		checkLedger(b.transfers, answers, rows), checkReplay(b.transfers, rows, balances)), nil
}

// CheckLedgerIn checks the ledger and the balances in a cluster that was restored from the bank's.
func (b *Bank) CheckLedgerIn(ctx context.Context, c *cluster.Cluster) (check.Results, error) {
	balances, err := readBalances(ctx, c, b.group, b.transfers)
	if err != nil {
		return nil, err
	}
	rows, _, err := readLedger(ctx, c, b.group, b.transfers)
	return check.Results{checkLedger(b.transfers, b.book(), rows), checkReplay(b.transfers, rows, balances)}, err
}

// Journal draws the transfers of a Bank with the same seed for clients that send them in their own
// way, and records the outcomes. Different clients may use it at the same time.
type Journal struct {
	transfers *transfers
	book      book
}

// NewJournal returns an empty journal.
func NewJournal(seed uint64, accounts, clients int) *Journal {
	return &Journal{newTransfers(seed, accounts), make(book, clients)}
}

// Draw returns a client's transfer of the given number.
func (j *Journal) Draw(client, number int) Transfer { return j.transfers.draw(client, number) }

// Next returns a client's first transfer that has no outcome.
func (j *Journal) Next(client int) Transfer { return j.Draw(client, len(j.book[client])) }

// Record notes the outcome of the transfer that Next returns.
func (j *Journal) Record(client int, done bool) {
	r := reply{kind: aborted, revision: 1} // other databases have no revisions
	if done {
		r.kind = committed
	}
	j.book[client] = append(j.book[client], answerOf(r))
}

// Check checks the total of the balances. If all outcomes are known, it also checks each balance.
func (j *Journal) Check(balances []int64, allKnown bool) check.Results {
	if !allKnown {
		return check.Results{checkMoney(j.transfers, balances)}
	}
	return j.transfers.checkAll(j.book, balances)
}
