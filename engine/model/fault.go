package model

import "strings"

// Abort ends a transaction without effect. Within the model it is a panic, which is the
// simplest way to leave a recursion.
type Abort struct {
	Code, Step, Message string
	null                bool     // a null was the reason, so that a check passes
	own                 bool     // the user wrote the message, so nothing is added
	inFunction          bool     // the message names a function already
	values              []string // of the row that was rejected
}

func (a *Abort) Error() string { return a.Code + " at " + a.Step + ": " + a.Message }

func fail(code, message string) { panic(&Abort{Code: code, Message: message}) }

func failNull(message string) {
	panic(&Abort{Code: "evaluation_error", Message: message, null: true})
}

// cannotTake fails because of an argument's value.
func cannotTake(op, argument string) { fail("evaluation_error", op+" can't take "+operand(argument)) }

// reject fails because of some columns of a row.
func reject(code, message string, row *Object, columns []string) {
	a := &Abort{Code: code, Message: message}
	for _, c := range columns {
		a.values = append(a.values, c+" = "+clip(JSON(row.Fields[c]), 100))
	}
	panic(a)
}

// explained returns the message with the positions in each steps and the values of the row.
func (a *Abort) explained(positions []string) string {
	message := clip(a.Message, 1024)
	add := func(text string) { message = clip(message, 1024-len(text)) + text }
	if len(positions) > 0 && !a.own && message != "" {
		add(" (at position " + strings.Join(positions, ", then ") + " in each)")
	}
	if len(a.values) > 0 {
		add("; the row has " + clip(strings.Join(a.values, ", "), 400))
	}
	return message
}

// clip keeps the whole characters in the first bytes of a text.
func clip(s string, most int) string { return clipWith(s, most, "…") }

// operand shortens a part of an expression's fault.
func operand(s string) string { return clipWith(s, 64, "...") }

func clipWith(s string, most int, mark string) string {
	if len(s) <= most {
		return s
	}
	return strings.ToValidUTF8(s[:most], "") + mark
}

// try runs a function and returns the abort that ended it.
func try[T any](fn func() T) (v T, a *Abort) {
	defer func() {
		if r := recover(); r != nil {
			var ok bool
			if a, ok = r.(*Abort); !ok {
				panic(r)
			}
		}
	}()
	return fn(), nil
}

// noOperation fails because an operation is not defined for its operands.
func noOperation(op string, args ...any) any {
	kinds := ""
	for i, a := range args {
		if a == nil {
			failNull(op + " of null")
		}
		if i > 0 {
			kinds += ", "
		}
		kinds += kindName(a)
	}
	fail("evaluation_error", op+" is not defined for "+kinds+remedy(args...))
	return nil
}
