package tabular

import (
	"errors"
	"io"
)

// Reader streams records. Only BytesRead may be called concurrently.
type Reader struct{}

// Open reads the header and looks ahead at the first records.
func Open(in io.Reader, o Options) (*Reader, error) { return nil, errors.ErrUnsupported }

// Columns returns the names in the header. A column without a name is "", and a record with a value
// in it has an Err. In JSON, Next appends names when it first sees them.
func (r *Reader) Columns() []string { return nil }

// Next returns the next record that isn't empty, or io.EOF. Any other error is final and names the line.
func (r *Reader) Next() (*Record, error) { return nil, io.EOF }

// AppendJSON appends cell i as the API's JSON for its column's type; null if it is Absent or Null.
// The error is an *AmbiguousError, or only the reason, without line, column and value.
func (r *Reader) AppendJSON(dst []byte, rec *Record, i int) ([]byte, error) { return dst, nil }

// Notes returns what was inferred since the last call. Open, Next and AppendJSON add notes.
func (r *Reader) Notes() []string { return nil }

// BytesRead estimates how many bytes of the input the returned records took, before decompression.
func (r *Reader) BytesRead() int64 { return 0 }

// AppendHeader appends the start of a file for AppendRecord.
func (r *Reader) AppendHeader(dst []byte) []byte { return dst }

// AppendRecord appends a record in the input's dialect, with a line end, so that it can be fixed and
// read again. It writes UTF-8. JSON becomes JSON Lines, and XLSX becomes CSV. It is cheap.
func (r *Reader) AppendRecord(dst []byte, rec *Record) []byte { return append(dst, rec.raw...) }

// Close releases the reader's resources. It doesn't close the input.
func (r *Reader) Close() error { return nil }
