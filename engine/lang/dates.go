package lang

import (
	"fmt"
	"slices"

	"cel.dev/cel-go/common/operators"

	"lockstep/engine/value"
)

func dateTable() []function {
	part := func(name string, of func(value.Civil) int) function {
		return dateMethod(name, "int", func(d value.Value) value.Value { return value.OfInt(int64(of(d.Civil()))) })
	}
	table := []function{
		{"date", buildDate, []string{"string -> date", "timestamp, string -> date", "int, int, int -> date", "date -> date"}},
		{operators.Subtract, nil, []string{"date, date -> int"}},
		{"startOfDay", buildStartOfDay, []string{".date, string -> timestamp"}},
		dateShift("addDays", value.AddDays),
		dateShift("addMonths", value.AddMonths),
		dateMethod("startOfMonth", "date", value.StartOfMonth),
		dateMethod("endOfMonth", "date", endOfMonth),
		part("year", func(c value.Civil) int { return c.Year }),
		part("month", func(c value.Civil) int { return c.Month }),
		part("day", func(c value.Civil) int { return c.Day }),
		part("weekday", func(c value.Civil) int { return (c.Weekday+6)%7 + 1 }),
	}
	for _, fn := range timeTable() {
		table = append(table, function{fn.name, inZone(fn.name, 1, fn.build), []string{".timestamp, string -> int"}})
	}
	return table
}

// dateMethod declares a method without arguments that can't fail.
func dateMethod(name, result string, of func(date value.Value) value.Value) function {
	return function{name, unaryOf(func(_ *Frame, a value.Value) (value.Value, *Fault) {
		if a.Kind() != value.Date {
			return noOperation(name, a)
		}
		return of(a), nil
	}), []string{".date -> " + result}}
}

func dateShift(name string, move func(date value.Value, n int64) (value.Value, bool)) function {
	return function{name, binaryOf(func(_ *Frame, a, n value.Value) (value.Value, *Fault) {
		if a.Kind() != value.Date || n.Kind() != value.Int {
			return noOperation(name, a, n)
		}
		v, ok := move(a, n.Int())
		if !ok {
			return value.Value{}, fault(FaultTimeRange, name)
		}
		return v, nil
	}), []string{".date, int -> date"}}
}

func endOfMonth(date value.Value) value.Value {
	c := date.Civil()
	for day := int64(31); ; day-- {
		if last, ok := value.DateOf(int64(c.Year), int64(c.Month), day); ok {
			return last
		}
	}
}

func buildDate(c *compiler, id int64, args []node, t Type) (node, *Problem) {
	switch len(args) {
	case 1:
		return unaryOf(toDate)(c, id, args, t)
	case 2:
		return inZone("date", 1, unaryOf(dayOf))(c, id, args, t)
	}
	return variadic(dateOfParts)(c, id, args, t)
}

func toDate(_ *Frame, a value.Value) (value.Value, *Fault) {
	switch a.Kind() {
	case value.Date:
		return a, nil
	case value.String:
		v, err := value.ParseDate(a.Str())
		if err != nil {
			return unconvertible("date", a)
		}
		return v, nil
	}
	return noOperation("date", a)
}

func dayOf(_ *Frame, local value.Value) (value.Value, *Fault) {
	date, _ := value.DateOfSeconds(local.Seconds()) // dates and timestamps have the same years
	return date, nil
}

func dateOfParts(_ *Frame, args []value.Value) (value.Value, *Fault) {
	if slices.ContainsFunc(args, func(a value.Value) bool { return a.Kind() != value.Int }) {
		return noOperation("date", args...)
	}
	year, month, day := args[0].Int(), args[1].Int(), args[2].Int()
	v, ok := value.DateOf(year, month, day)
	if !ok {
		return value.Value{}, fault2(FaultConversion, "date", fmt.Sprintf("%04d-%02d-%02d", year, month, day))
	}
	return v, nil
}
