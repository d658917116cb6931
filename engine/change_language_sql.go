package engine

import "lockstep/engine/lang"

// changesOfSQL returns what a plan says about SQL if a group goes from one language to another.
// Statements are in programs, so no plan can name those that are affected.
func changesOfSQL(from, to uint32) []string {
	was, is := from >= lang.SafetyVersion, to >= lang.SafetyVersion
	switch {
	case was == is:
		return nil
	case was:
		return []string{
			"SQL (* has the key first, and a query may sort the other columns by name)",
			"SQL (bools, durations and json lose their types in expressions and unions, unless a program asks for them)",
		}
	}
	return []string{
		"SQL (* has the columns in the schema's order, if one is stored)",
		"SQL (bools, durations and json keep their types in expressions and unions)",
		"SQL (statements that would give arbitrary or misread values are refused)",
	}
}
