package entry

// Command is an entry other than a batch of transactions, which a node can have ordered.
type Command interface {
	// Append appends the encoded entry.
	Append(dst []byte) []byte
}

func (s *Schema) Append(dst []byte) []byte     { return AppendSchema(dst, s) }
func (b *Backfill) Append(dst []byte) []byte   { return AppendBackfill(dst, b) }
func (f *Finish) Append(dst []byte) []byte     { return AppendFinish(dst, f) }
func (l *Language) Append(dst []byte) []byte   { return AppendLanguage(dst, l) }
func (s *Settings) Append(dst []byte) []byte   { return AppendSettings(dst, s) }
func (a *Access) Append(dst []byte) []byte     { return AppendAccess(dst, a) }
func (a *Assign) Append(dst []byte) []byte     { return AppendAssign(dst, a) }
func (f *Feed) Append(dst []byte) []byte       { return AppendFeed(dst, f) }
func (f *Format) Append(dst []byte) []byte     { return AppendFormat(dst, f) }
func (b *Begin) Append(dst []byte) []byte      { return AppendBegin(dst, b) }
func (c *Checkpoint) Append(dst []byte) []byte { return AppendCheckpoint(dst, c) }
func (v *Verdict) Append(dst []byte) []byte    { return AppendVerdict(dst, v) }
func (s *Skip) Append(dst []byte) []byte       { return AppendSkip(dst, s) }
