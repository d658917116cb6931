package typegen

import (
	"regexp"
	"slices"
	"strings"
)

var (
	identifier   = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)
	notInName    = regexp.MustCompile(`[^A-Za-z0-9_]+`)
	wordInSnakes = regexp.MustCompile(`_[a-z][a-z0-9]*`)
)

// snakeCase makes any text an identifier that begins with a letter. It keeps the names of tables and
// procedures as they are.
func snakeCase(name string) string {
	name = strings.TrimLeft(notInName.ReplaceAllString(name, "_"), "_")
	if name == "" || name[0] <= '9' {
		return "x" + name
	}
	return name
}

// camelCase removes only underscores before small letters. So line_1 and line1 stay different, and
// a new name in the schema doesn't take the place of an old one.
func camelCase(name string) string {
	return wordInSnakes.ReplaceAllStringFunc(snakeCase(name), func(word string) string { return capital(word[1:]) })
}

func pascalCase(name string) string { return capital(camelCase(name)) }

// goCase is pascalCase with Go's spelling of common initialisms.
func goCase(name string) string {
	return capital(strings.TrimPrefix(wordInSnakes.ReplaceAllStringFunc("_"+snakeCase(name), func(word string) string {
		switch word = word[1:]; word {
		case "api", "html", "http", "id", "ip", "json", "sql", "uri", "url", "uuid":
			return strings.ToUpper(word)
		}
		return capital(word)
	}), "_"))
}

func capital(word string) string { return strings.ToUpper(word[:1]) + word[1:] }

// spell returns a different identifier for each item, and none of the reserved words. Items whose
// spelling is free get it first, so class_ keeps its name if there is also class.
func spell[T any](items []T, spelling func(T) string, reserved string) []string {
	taken := map[string]bool{}
	for word := range strings.FieldsSeq(reserved) {
		taken[word] = true
	}
	names := make([]string, len(items))
	for i, item := range items {
		if name := spelling(item); !taken[name] {
			names[i], taken[name] = name, true
		}
	}
	for i, item := range items {
		if names[i] != "" {
			continue
		}
		name := spelling(item)
		for taken[name] {
			name += "_"
		}
		names[i], taken[name] = name, true
	}
	return names
}

// convention is how a language spells names, and which ones it or the generated code uses.
type convention struct {
	typeCase, memberCase func(string) string

	reservedTypes      string
	reservedProcedures string
	reservedMembers    string // for tables and topics
}

// names are the identifiers of a schema in one language. The lists are parallel to the schema's.
type names struct {
	types                      map[*object]string
	procedures, tables, topics []string
	choices                    map[*choice]string
	parts                      string          // the group's member
	taken                      map[string]bool // at the top of the file
}

func (c convention) names(s *Schema) names {
	n := names{
		types:      map[*object]string{},
		choices:    map[*choice]string{},
		taken:      map[string]bool{},
		procedures: spell(s.procedures, func(p procedure) string { return c.memberCase(p.name) }, c.reservedProcedures+" "+c.reservedMembers),
		tables:     spell(s.tables, func(t table) string { return c.memberCase(t.name) }, c.reservedMembers),
		topics:     spell(s.topics, func(t topic) string { return c.memberCase(t.name) }, c.reservedMembers),
	}
	for i, name := range spell(s.objects, func(o *object) string { return c.typeCase(o.name) }, c.reservedTypes) {
		n.types[s.objects[i]], n.taken[name] = name, true
	}
	for word := range strings.FieldsSeq(c.reservedTypes) {
		n.taken[word] = true
	}
	for _, choice := range s.choices {
		n.choices[choice] = n.claim(c.typeCase(choice.name))
	}
	n.parts = spell([]string{"parts"}, c.memberCase, strings.Join(n.procedures, " "))[0]
	return n
}

// claim returns a name that is still free at the top of the file.
func (n names) claim(name string) string {
	for n.taken[name] {
		name += "_"
	}
	n.taken[name] = true
	return name
}

func isOneOf(word, words string) bool { return slices.Contains(strings.Fields(words), word) }
