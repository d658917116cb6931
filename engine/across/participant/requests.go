package participant

import (
	"encoding/json"
	"fmt"

	"lockstep/engine/entry"
	"lockstep/engine/program"
	"lockstep/engine/value"
)

// The names of the operations.
const (
	OpPrepare = "part.prepare"
	OpDecide  = "part.decide"
)

// Operations declares the operations on parts.
func Operations() program.Operations {
	return program.Operations{OpPrepare: requestType(), OpDecide: requestType()}
}

// requestType declares an operation whose only param is an encoded request.
func requestType() program.OperationType {
	return program.OperationType{Params: []program.Param{program.BytesParam("request")}}
}

// CodeDecided aborts a prepare that arrives after the decision on its attempt.
const CodeDecided = "already_decided"

// Prepare runs one part. Its outcome has the part's result or abort. An abort leaves the
// attempt's earlier parts prepared.
type Prepare struct {
	Attempt string
	Index   int      // of the part; ascending within a group
	ID      entry.ID // of the whole transaction, with its caller
	Token   string   // the id of the caller's token
	Note    []byte   // opaque, from the coordinator; that of the first part is kept
	// Waits lets a held prepare leave a claim. Only a sender that visits the groups in a
	// fixed order may set it, or claims in different groups would wait for each other.
	Waits   bool
	Program program.Typed
}

// Operation returns the request in the form for the log.
func (p Prepare) Operation() program.Typed { return operation(OpPrepare, &p) }

// Barrier returns a program for a Prepare that holds all writes of the group. The sender must
// check the caller's rights.
func Barrier() program.Typed { return program.NewOperation("across.barrier", nil) }

// IsBarrier reports whether the program is that of Barrier.
func (p *Prepare) IsBarrier() bool {
	return p.Program.Proc < 0 && string(p.Program.Source) == string(Barrier().Source)
}

// Item returns the part as if its caller had sent it alone.
func (p *Prepare) Item() *entry.Item {
	return &entry.Item{ID: p.ID, Token: p.Token, Proc: int32(p.Program.Proc), Params: p.Program.Params, Source: p.Program.Source}
}

// Decide ends an attempt in one group. The first decision stands, and repeats get its answer.
type Decide struct {
	Attempt  string
	Commit   bool
	Manifest []byte // opaque, from the coordinator; the receipt keeps it
}

// Operation returns the request in the form for the log.
func (d Decide) Operation() program.Typed { return operation(OpDecide, &d) }

func operation(name string, request Record) program.Typed {
	return program.NewOperation(name, nil, value.OfBytes(string(Encode(request)))).Own()
}

// DecodeRequest reads a request, such as a Prepare, from the params of its operation.
func DecodeRequest(params value.Value, request Record) error {
	return Decode([]byte(params.Field(0).Str()), request)
}

// Status says how an attempt ended in a group.
type Status string

// The ends of an attempt.
const (
	Committed Status = "committed"
	Aborted   Status = "aborted"
	Missing   Status = "missing" // the decision was to commit, but nothing was prepared
)

// Decided is the answer to a Decide.
type Decided struct {
	Status   Status `json:"status"`
	Revision uint64 `json:"revision"` // of the first decide
	Parts    int    `json:"parts"`    // that were prepared; a recovery may have lost the last ones
}

// Value returns the result of the operation.
func (d Decided) Value() value.Value {
	return value.OfObject(value.NewShape("decided", []string{"parts", "revision", "status"}),
		[]value.Value{value.OfInt(int64(d.Parts)), value.OfInt(int64(d.Revision)), value.OfString(string(d.Status))})
}

// ParseDecided reads the result of a Decide's outcome.
func ParseDecided(result []byte) (d Decided, err error) {
	if err := json.Unmarshal(result, &d); err != nil {
		return d, fmt.Errorf("read the result of a decide: %w", err)
	}
	return d, nil
}
