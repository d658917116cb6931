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
// To add one, declare it in operations and give it a function in package engine.
type Operation struct {
	Name    string   // SUBJECT.VERB
	Targets []string // the names that rights depend on, such as a topic and a consumer
	// Own means that the group runs it for itself, without a caller's rights.
	Own bool
	// Format is the first format with the operation, if that is later than its subject's; else 0.
	Format uint32
}

// Subject returns the first part of the name, which says what executes the operation.
func (op *Operation) Subject() string {
	subject, _, _ := strings.Cut(op.Name, ".")
	return subject
}

// operationType declares an operation. It is part of the meaning of the log.
type operationType struct {
	targets int
	params  []Param // in byte order of their names
	// uses returns the rights that a caller needs. If it is nil, only the group may run the operation.
	uses func(targets []string) []Use
}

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

func (c *Compiled) compileOperation(source []byte) (*Program, *Refusal) {
	if p := c.inline.get(lang.TxFull, source); p != nil {
		return p, nil
	}
	words := strings.Split(string(source), " ")
	op := &Operation{Name: words[1], Targets: words[2:], Own: bytes.HasPrefix(source, []byte(ownPrefix))}
	declared, ok := operations[op.Name]
	for i, escaped := range op.Targets {
		op.Targets[i] = strings.ToValidUTF8(unescapeTarget.Replace(escaped), "\uFFFD")
	}
	if !ok || len(op.Targets) != declared.targets || declared.uses == nil && !op.Own {
		return nil, refusal(CodeInvalid, "", "there is no operation "+quote(string(source)))
	}
	op.Format = laterOperations[op.Name]
	p := c.builtIn(op.Name, declared.params)
	if p.Operation = op; !op.Own {
		p.uses = declared.uses(op.Targets)
	}
	if op.Subject() != "file" { // each path is another source, and would displace programs that are costly to compile
		c.inline.put(lang.TxFull, source, p)
	}
	return p, nil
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
