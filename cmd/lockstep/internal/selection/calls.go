package selection

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/schema/body"
	"lockstep/engine/value"
	"lockstep/router/client"
)

// CallVariables names what a condition may use, for the help of commands.
const CallVariables = "id, procedure, params, status, schedule and due"

// maxCost limits the work for one call. It suffices to search the largest params several times.
const maxCost = 1_000_000

// maxNamed limits the undecided calls that a Tally names.
const maxNamed = 5

// maxJSONInteger is the largest integer that a node sends as a number.
const maxJSONInteger = 1<<53 - 1

// hiddenText is what a node shows instead of each param, unless the caller may read all tables.
const hiddenText = "(hidden)"

// Calls is a condition over a delayed call. It is safe for concurrent use.
type Calls struct {
	condition   *lang.Expr
	readsParams bool
}

// ParseCalls checks a condition. The caller adds its flag's name to an error.
func ParseCalls(expression string) (*Calls, error) {
	if strings.TrimSpace(expression) == "" {
		return nil, errors.New("the expression is empty; write one such as \"params.clinic == 'north'\", or true for all calls")
	}
	if mistakes := body.ReviewText(expression).Mistakes.List(); len(mistakes) > 0 {
		return nil, errors.New(mistakes[0].Detail)
	}
	env, err := lang.NewEnv()
	if err == nil {
		env, err = env.At(lang.TenantsVersion)
	}
	if err != nil {
		return nil, err
	}
	text := lang.Type{Kind: lang.KString}
	scope := lang.NewScope(lang.TxNone).ForMessages().With( // the slots are in the order of evaluate
		lang.Var{Name: "id", Type: text, Slot: 0},
		lang.Var{Name: "procedure", Type: text, Slot: 1},
		lang.Var{Name: "params", Type: lang.Type{Kind: lang.KJSON}, Slot: 2},
		lang.Var{Name: "status", Type: text, Slot: 3},
		lang.Var{Name: "schedule", Type: text, Slot: 4},
		lang.Var{Name: "due", Type: lang.Type{Kind: lang.KTimestamp}, Slot: 5})
	condition, problem := env.Compile(expression, scope, &lang.Type{Kind: lang.KBool})
	if problem != nil {
		return nil, fmt.Errorf("%w; a call has %s", problem, CallVariables)
	}
	outline, problem := env.Outline(expression)
	if problem != nil {
		return nil, problem
	}
	return &Calls{condition: condition, readsParams: outline.Names("params")}, nil
}

// ErrHidden means that a condition needs params that the caller may not see.
var ErrHidden = errors.New("the params of delayed calls are hidden from this caller; use a role that may read all tables, or select by id")

// Matches evaluates the condition. An error says why that isn't possible for this call.
func (c *Calls) Matches(d *client.DelayedCall) (bool, error) {
	params, err := value.FromJSON(d.Params)
	if err != nil {
		return false, fmt.Errorf("reading its params: %w", err)
	}
	if c.readsParams && HasHiddenParams(d) {
		return false, ErrHidden
	}
	matches, err := c.evaluate(d, params)
	if err != nil || !c.condition.MissesDecimals() {
		return matches, err
	}
	// The condition compares with a number, and a node sends large integers as text.
	otherwise, err := c.evaluate(d, withLargeIntegers(params))
	if err == nil && otherwise != matches {
		return false, errors.New("an integer beyond 2^53 is text here, so write string(params.NAME) == '…'")
	}
	return matches, nil
}

// withLargeIntegers returns the params with numbers for the texts that may stand for them.
func withLargeIntegers(params value.Value) value.Value {
	if params.Kind() != value.Map {
		return params
	}
	values := slices.Clone(params.Elems())
	for i, v := range values {
		if v.Kind() != value.String {
			continue
		}
		n, err := strconv.ParseInt(v.Str(), 10, 64)
		if err == nil && (n > maxJSONInteger || n < -maxJSONInteger) {
			values[i] = value.OfInt(n)
		}
	}
	converted, _ := value.OfMap(slices.Clone(params.Keys()), values) // the keys of a map differ
	return converted
}

func (c *Calls) evaluate(d *client.DelayedCall, params value.Value) (bool, error) {
	due := value.OfTimestamp(d.Due.Unix(), int32(d.Due.Nanosecond()))
	slots := []value.Value{value.OfString(d.ID), value.OfString(d.Procedure), params, value.OfString(d.Status), value.OfString(d.Schedule), due}
	result, fault := c.condition.Eval(&lang.Frame{Slots: slots, Meter: &lang.Meter{Limit: maxCost}})
	if fault != nil {
		return false, fault
	}
	return result.Bool(), nil
}

// HasHiddenParams reports whether the node has withheld the values of a call's params.
func HasHiddenParams(d *client.DelayedCall) bool {
	if d.ParamsHidden != nil {
		return *d.ParamsHidden
	}
	params, err := value.FromJSON(d.Params)
	return err == nil && areHidden(params)
}

func areHidden(params value.Value) bool {
	shown := func(v value.Value) bool { return v.Kind() != value.String || v.Str() != hiddenText }
	return params.Kind() == value.Map && params.Len() > 0 && !slices.ContainsFunc(params.Elems(), shown)
}

// Tally counts the calls of a group by the condition's answer.
type Tally struct {
	Selected  int `json:"selected"`
	Others    int `json:"others"` // the condition is false
	Undecided int `json:"undecided"`
	// Examples has the first undecided call of each procedure, up to a limit.
	Examples []Undecided `json:"undecided_examples,omitempty"`
}

// Undecided is a call for which the condition is neither true nor false.
type Undecided struct {
	ID        string `json:"id"`
	Procedure string `json:"procedure"`
	Reason    string `json:"reason"`
}

// Warning describes the undecided calls. It is empty if there are none.
func (t *Tally) Warning() string {
	if t.Undecided == 0 {
		return ""
	}
	calls := "1 delayed call"
	if t.Undecided > 1 {
		calls = fmt.Sprintf("%d delayed calls", t.Undecided)
	}
	var examples []string
	for _, u := range t.Examples {
		examples = append(examples, fmt.Sprintf("%q of %s (%s)", u.ID, u.Procedure, u.Reason))
	}
	return fmt.Sprintf("%s for which the expression fails, such as %s; decide them with has(params.NAME) or procedure == 'NAME'",
		calls, strings.Join(examples, ", "))
}

func (t *Tally) addUndecided(d *client.DelayedCall, reason error) {
	t.Undecided++
	isNamed := slices.ContainsFunc(t.Examples, func(u Undecided) bool { return u.Procedure == d.Procedure })
	if !isNamed && len(t.Examples) < maxNamed {
		t.Examples = append(t.Examples, Undecided{ID: d.ID, Procedure: d.Procedure, Reason: reason.Error()})
	}
}

// Each iterates over the selected calls of a group in the order of their ids, including failed ones.
// It adds every call that it passes to the tally. An error ends the iteration.
func (c *Calls) Each(ctx context.Context, cl *client.Client, group string, tally *Tally) iter.Seq2[*client.DelayedCall, error] {
	return func(yield func(*client.DelayedCall, error) bool) {
		for o := (client.CallsOptions{Limit: pageSize}); ; {
			page, err := cl.Timers(group).Calls(ctx, o)
			if err != nil {
				yield(nil, fmt.Errorf("reading the delayed calls of %s: %w", group, err))
				return
			}
			for i := range page.Calls {
				d := &page.Calls[i]
				switch matches, err := c.Matches(d); {
				case errors.Is(err, ErrHidden):
					yield(nil, err)
					return
				case err != nil:
					tally.addUndecided(d, err)
				case !matches:
					tally.Others++
				default:
					tally.Selected++
					if !yield(d, nil) {
						return
					}
				}
			}
			if page.Next == "" {
				return
			}
			o.After = page.Next
		}
	}
}
