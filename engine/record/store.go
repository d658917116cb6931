package record

// Source reads an ordered key-value store. No record is empty.
type Source interface {
	// Get returns a record, or nil. The record stays valid and must not be changed.
	Get(key []byte) ([]byte, error)
	// Scan visits the records with a prefix, from a key on, until visit returns false. visit
	// must neither write nor keep its arguments.
	Scan(prefix, from []byte, visit func(key, record []byte) bool) error
}

// Store is a Source that a transaction can change.
type Store interface {
	Source
	// Set keeps a record without copying it. A nil record deletes the key.
	Set(key, record []byte)
}
