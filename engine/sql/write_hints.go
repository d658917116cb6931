package sql

import (
	"fmt"
)

// writeAlternatives says for other kinds of statements how to do the same in Lockstep.
var writeAlternatives = map[string]string{
	"replace": asUpsert, "truncate": "write delete from TABLE, with lockstep sql --write --batches if it is large",
	"merge": asUpsert, "begin": asStatements, "start": asStatements, "commit": asStatements, "end": asStatements,
	"rollback": asStatements, "savepoint": asStatements, "release": asStatements,
}

const (
	asUpsert     = "write insert … on conflict do update set …"
	asStatements = "a transaction is one request with all its statements; to decide between them, write a procedure, " +
		"or use your client's transaction function, which commits when it returns, and has nested parts instead of savepoints"
)

// writeDialect has SQLite's forms for the words of other databases at which the parser of a write stops.
var writeDialect = map[string]string{
	"default": onlyInValues, "using": "write where KEY in (select …)",
	"do": "write where true before the ON CONFLICT of a SELECT", "constraint": "name the columns, as in on conflict (id)",
	"for": "leave out FOR UPDATE, because every transaction is serializable", "%": "a parameter is ?, $1 or :name",
	"delete": noWriteInWith, "update": noWriteInWith, "insert": noWriteInWith,
	"(": "if this names the columns of a table, write with v(a, b) as (values …)", ".": "SET takes a column without its table",
}

const noWriteInWith = "WITH can't write, and each statement needs its own item or semicolon"

// syntaxHint returns advice for an error at a token, or "".
func syntaxHint(list []token, at int) string {
	word := func(i int) string {
		if i < 0 || i >= len(list) {
			return ""
		}
		return foldCase(list[i].text)
	}
	switch {
	case at == 2 && word(0) == "update" && word(3) == "set", at == 3 && word(0) == "delete" && word(4) == "where":
		return "; write AS before an alias"
	case word(at) == "on" && word(at+1) == "constraint":
		return "; " + writeDialect["constraint"]
	case word(at) == "." && word(at+2) != "=", word(at) == "(" && word(at-2) != "as" && word(at-2) != ")":
		return ""
	case writeDialect[word(at)] != "":
		return "; " + writeDialect[word(at)]
	}
	for _, near := range []string{word(at), word(at - 1)} {
		if dialect[near] != "" {
			return fmt.Sprintf("; for %q, SQLite has %s", near, dialect[near])
		}
	}
	return ""
}
