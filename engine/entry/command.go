package entry

// Command is an entry that a node proposes instead of a batch of transactions.
type Command interface {
	// AppendEntry appends the encoded entry.
	AppendEntry(dst []byte) []byte
}

func (s *Schema) AppendEntry(dst []byte) []byte     { return AppendSchema(dst, s) }
func (b *Backfill) AppendEntry(dst []byte) []byte   { return AppendBackfill(dst, b) }
func (f *Finish) AppendEntry(dst []byte) []byte     { return AppendFinish(dst, f) }
func (l *Language) AppendEntry(dst []byte) []byte   { return AppendLanguage(dst, l) }
func (s *Settings) AppendEntry(dst []byte) []byte   { return AppendSettings(dst, s) }
func (a *Access) AppendEntry(dst []byte) []byte     { return AppendAccess(dst, a) }
func (a *Assign) AppendEntry(dst []byte) []byte     { return AppendAssign(dst, a) }
func (f *Feed) AppendEntry(dst []byte) []byte       { return AppendFeed(dst, f) }
func (f *Format) AppendEntry(dst []byte) []byte     { return AppendFormat(dst, f) }
func (b *Begin) AppendEntry(dst []byte) []byte      { return AppendBegin(dst, b) }
func (c *Checkpoint) AppendEntry(dst []byte) []byte { return AppendCheckpoint(dst, c) }
func (v *Verdict) AppendEntry(dst []byte) []byte    { return AppendVerdict(dst, v) }
func (s *Skip) AppendEntry(dst []byte) []byte       { return AppendSkip(dst, s) }
