package main

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

var (
	sqlWord      = regexp.MustCompile(`\w+`)
	sqlLastWord  = regexp.MustCompile(`(^\.)?\w*$`)
	sqlTableNext = regexp.MustCompile(`(?i)(\bfrom|\bjoin|^\.schema)\s+$`)
	sqlQualifier = regexp.MustCompile(`(\w+)\.$`)
)

// sqlCompletions returns the word before the cursor and the sorted names that begin with it.
func sqlCompletions(tables map[string]sqlTable, before, after string) (word string, names []string) {
	before = strings.TrimLeft(before, " \n")
	word = sqlLastWord.FindString(before)
	before = strings.TrimSuffix(before, word)
	switch qualifier := sqlQualifier.FindStringSubmatch(before); {
	case isDotCommand(word):
		names = []string{".help", ".quit", ".schema", ".tables"}
	case sqlTableNext.MatchString(before):
		names = slices.Sorted(maps.Keys(tables))
	case qualifier == nil:
		names = append(slices.Sorted(maps.Keys(tables)), columnsIn(tables, before+" "+after)...)
	case tables[qualifier[1]].Columns != nil:
		names = columnsIn(tables, qualifier[1])
	default: // an alias
		definitions := regexp.MustCompile(`(?i)\w+\s+(as\s+)?`+qualifier[1]+`\b`).FindAllString(before+" "+after, -1)
		names = columnsIn(tables, strings.Join(definitions, " "))
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(strings.ToLower(name), strings.ToLower(word)) })
	slices.Sort(names)
	return word, slices.Compact(names)
}

// columnsIn returns the columns of the tables that text names, or of all tables if it names none.
func columnsIn(tables map[string]sqlTable, text string) (names []string) {
	for _, word := range sqlWord.FindAllString(text, -1) {
		names = append(names, slices.Sorted(maps.Keys(tables[word].Columns))...)
	}
	if len(names) == 0 {
		for _, t := range tables {
			names = append(names, slices.Sorted(maps.Keys(t.Columns))...)
		}
	}
	return append(names, "_revision")
}
