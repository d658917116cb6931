package program

import (
	"bytes"
	"crypto/sha256"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// An operation is logged like an inline transaction. Its source is one of these prefixes, its
// name and its escaped targets, with spaces between them. No document has such a source.
const (
	operationPrefix = "op "
	ownPrefix       = "own "
)

var (
	escapeTarget   = strings.NewReplacer("%", "%25", " ", "%20")
	unescapeTarget = strings.NewReplacer("%25", "%", "%20", " ")
)

// Operation is a transaction that the engine executes with a Go function instead of steps.
// The package of its subject declares it.
type Operation struct {
	Name    string   // SUBJECT.VERB
	Targets []string // the names that rights depend on, such as a topic and a consumer
	// Own means that the group runs it for itself, without a caller's rights.
	Own bool
	// Since is the first format with the operation, if that is later than its subject's; else 0.
	Since uint32
	// AddsData is that of its declaration.
	AddsData bool
}

// Subject returns the first part of the name, which says what executes the operation.
func (op *Operation) Subject() string {
	subject, _, _ := strings.Cut(op.Name, ".")
	return subject
}

// Invocation is an operation with its params, in the transaction that runs it.
type Invocation struct {
	*Operation
	Params    value.Value // an object with the declared params
	Caller    string      // empty if there is none
	Revision  uint64
	NowMillis int64 // tx.now
}

// OperationStep is the step in the aborts of operations.
const OperationStep = "operation"

// Operations declares the operations of a subject by their names.
type Operations map[string]OperationType

// OperationType declares an operation. It is part of the meaning of the log.
type OperationType struct {
	Targets int
	Params  []Param // in byte order of their names
	// Uses returns the rights that a caller needs. If it is nil, only the group may run the operation.
	Uses func(targets []string) []Use
	// Since is the first format with the operation, if that is later than its subject's; else 0.
	Since uint32
	// Uncached is for operations with many different targets, such as paths. Each target is another
	// source, and would displace programs that are costly to compile.
	Uncached bool
	// AddsData means that a quota judges it like a transaction. All its writes must be undoable.
	AddsData bool
}

// These declare the params of operations.

func BoolParam(name string) Param   { return Param{name, lang.Type{Kind: lang.KBool}} }
func IntParam(name string) Param    { return Param{name, lang.Type{Kind: lang.KInt}} }
func UintParam(name string) Param   { return Param{name, lang.Type{Kind: lang.KUint}} }
func StringParam(name string) Param { return Param{name, lang.Type{Kind: lang.KString}} }
func BytesParam(name string) Param  { return Param{name, lang.Type{Kind: lang.KBytes}} }

// NewOperation returns an operation in the form for the log. The params are in the declared order.
func NewOperation(name string, targets []string, params ...value.Value) Typed {
	source := []byte(operationPrefix + name)
	for _, t := range targets {
		source = append(append(source, ' '), escapeTarget.Replace(t)...)
	}
	return Typed{Proc: -1, Source: source, Params: appendParams(nil, params)}
}

// IsOperation reports whether Typed.Source stands for an operation.
func IsOperation(source []byte) bool {
	return bytes.HasPrefix(source, []byte(operationPrefix)) || bytes.HasPrefix(source, []byte(ownPrefix))
}

// OperationName returns the name of an operation, or "" for another source.
func OperationName(source []byte) string {
	if !IsOperation(source) {
		return ""
	}
	return string(bytes.SplitN(source, []byte(" "), 3)[1])
}

// OwnOperation returns the name of a group's own operation without targets, or "" for another source.
func OwnOperation(source []byte) string {
	if name, ok := bytes.CutPrefix(source, []byte(ownPrefix)); ok {
		return string(name)
	}
	return ""
}

// Own marks an operation as the group's own. The engine then checks no rights, so
// whoever uses it for a request must check them first.
func (t Typed) Own() Typed {
	if rest, ok := bytes.CutPrefix(t.Source, []byte(operationPrefix)); ok {
		t.Source = append([]byte(ownPrefix), rest...)
	}
	return t
}

// Fingerprint identifies an operation with its params, since it has no document.
func (t Typed) Fingerprint() [16]byte {
	h := sha256.New()
	h.Write(t.Source)
	h.Write([]byte{0})
	h.Write(t.Params)
	return [16]byte(h.Sum(nil))
}

// CompileOperation is Inline for a source that IsOperation. find returns the declaration of a name.
// A declaration must never change, because programs are cached. Refusals are not, so find may know
// fewer names, as in speculation.
func (c *Compiled) CompileOperation(source []byte, find func(name string) (OperationType, bool)) (*Program, *Refusal) {
	if p := c.inline.get(lang.TxFull, source); p != nil {
		return p, nil
	}
	words := strings.Split(string(source), " ")
	op := &Operation{Name: words[1], Targets: words[2:], Own: bytes.HasPrefix(source, []byte(ownPrefix))}
	declared, ok := find(op.Name)
	for i, escaped := range op.Targets {
		op.Targets[i] = strings.ToValidUTF8(unescapeTarget.Replace(escaped), "\uFFFD")
	}
	if !ok || len(op.Targets) != declared.Targets || declared.Uses == nil && !op.Own {
		return nil, noOperation(source)
	}
	op.Since, op.AddsData = declared.Since, declared.AddsData
	p := c.builtIn(op.Name, declared.Params)
	if p.Operation = op; !op.Own {
		p.uses = declared.Uses(op.Targets)
	}
	if !declared.Uncached {
		c.inline.put(lang.TxFull, source, p)
	}
	return p, nil
}

func noOperation(source []byte) *Refusal {
	return refusal(CodeInvalid, "", "there is no operation "+quote(string(source)))
}

// builtIn returns a program that has params, but no steps.
func (c *Compiled) builtIn(name string, params []Param) *Program {
	object, fields := &lang.ObjectType{}, []string(nil)
	for _, p := range params {
		object.Fields, fields = append(object.Fields, p.Type), append(fields, p.Name)
	}
	object.Shape = value.NewShape(name, fields)
	return &Program{
		Params: params, ParamsType: object, forms: paramForms(params), Slots: schema.FirstSlot,
		ResultType: lang.Type{Kind: lang.KJSON}, scratch: c.scratch,
	}
}
