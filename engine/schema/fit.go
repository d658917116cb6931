package schema

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/value"
)

// Misfit says why a column can't store a value. Its text lacks the value, which the caller of a
// procedure may not be allowed to see.
type Misfit struct {
	OneOf bool // otherwise the scale is the reason
	text  string
}

// Error implements error. The text starts with the column's name.
func (m *Misfit) Error() string { return m.text }

// Fit returns a value of the column's type as the column stores it. Every way into a row leads through it.
func (c *Column) Fit(v value.Value) (value.Value, *Misfit) {
	if v.IsNull() {
		return v, nil
	}
	v, misfit := c.rescale(v)
	if misfit == nil && !c.allows(v) {
		misfit = &Misfit{OneOf: true, text: c.Name + " must be one of " + c.choices()}
	}
	return v, misfit
}

func (c *Column) rescale(v value.Value) (value.Value, *Misfit) {
	if c.Type.Kind != lang.KDecimal {
		return v, nil
	}
	switch scaled, err := value.Rescale(v, c.Scale); {
	case err == nil:
		return scaled, nil
	case errors.Is(err, value.ErrRounding):
		return v, &Misfit{text: fmt.Sprintf("%s has the scale %d, and the value needs rounding; use round(x, %[2]d, 'half_even') or another mode", c.Name, c.Scale)}
	}
	return v, &Misfit{text: fmt.Sprintf("%s has room for %d digits before the point, and the value has more", c.Name, value.MaxDigits-c.Scale)}
}

func (c *Column) allows(v value.Value) bool {
	_, found := slices.BinarySearchFunc(c.sorted, v, compareValues)
	return found || c.OneOf == nil
}

// choices lists the first values of one_of.
func (c *Column) choices() string {
	const shown = 12
	var list []string
	for _, v := range c.OneOf[:min(len(c.OneOf), shown)] {
		list = append(list, fmt.Sprintf("%.60s", value.AppendJSON(nil, v)))
	}
	if len(c.OneOf) > shown {
		list = append(list, fmt.Sprintf("or %d more", len(c.OneOf)-shown))
	}
	return strings.Join(list, ", ")
}

// stored is Fit for the result of an expression that a schema change has evaluated.
func (c *Column) stored(v value.Value) (value.Value, error) {
	v, fault := lang.Conform(v, c.Type)
	if fault != nil {
		return v, fault
	}
	v, misfit := c.Fit(v)
	if misfit != nil {
		return v, misfit
	}
	return v, nil
}
