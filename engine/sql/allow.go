package sql

import (
	"cmp"
	"slices"
	"strings"

	"github.com/ncruces/go-sqlite3"

	"lockstep/engine/lang"
)

// allowedFunctions lists the functions that only compute a value. A new version of SQLite adds
// none by itself.
var allowedFunctions = strings.Fields(`
	abs char coalesce concat concat_ws format glob hex if ifnull iif instr length like likelihood likely
	lower ltrim max min nullif octet_length printf quote random randomblob replace round rtrim sign
	fold soundex sqlite_version substr substring trim typeof unhex unicode unistr unlikely upper zeroblob
	avg count group_concat string_agg sum total
	corr covar_pop covar_samp median percentile_cont stddev_pop stddev_samp var_pop var_samp
	cume_dist dense_rank first_value lag last_value lead nth_value ntile percent_rank rank row_number
	current_date current_time current_timestamp date datetime julianday strftime time timediff unixepoch
	acos acosh asin asinh atan atan2 atanh ceil ceiling cos cosh degrees exp floor ln log log10 log2 mod
	pi pow power radians sin sinh sqrt tan tanh trunc
	-> ->> json json_array json_array_length json_error_position json_extract json_group_array
	json_group_object json_insert json_object json_patch json_pretty json_quote json_remove
	json_replace json_set json_type json_valid
	bytes decimal div duration timestamp try with_type`)

const (
	asChanges = "the result of each statement has its changes, and expect_changes checks them"
	asParent  = "write returning id in a transaction function, or (select max(id) from TABLE) in a later statement of the same transaction"
)

// functionAlternatives has a way for the functions that SQLite has, but SQL refuses.
var functionAlternatives = map[string]string{
	"changes": asChanges, "total_changes": asChanges, "last_insert_rowid": asParent,
	"match": "write like or glob", "unistr_quote": "write quote(x)", "json_array_insert": "append with json_insert(x, '$[#]', item)",
	"percentile": "write percentile_cont(x, 0.9)", "percentile_disc": "write percentile_cont(x, 0.9), or order by x limit 1 offset N",
	"mode": "write group by x order by count(*) desc limit 1", "every": "write min(x)", "some": "write max(x)",
	"regexp": "write like or glob", "regexpi": "write like", "cbrt": "write pow(x, 1.0 / 3)", "cot": "write 1 / tan(x)",
	"base64":  "bytes(x) reads base64, and answers have bytes in that form",
	"bit_and": "write min(x & 4) for each bit", "bit_or": "write max(x & 4) for each bit", "bit_xor": "write sum(x >> 2 & 1) % 2 for each bit",
}

// insteadOf explains why a function is refused, and what works.
func insteadOf(function string) string {
	asText := strings.Replace(function, "jsonb", "json", 1)
	switch {
	case functionAlternatives[function] != "":
		return functionAlternatives[function]
	case asText != function && slices.Contains(allowedFunctions, asText):
		return "SQL has JSON only as text, so write " + asText
	case asText != function:
		return insteadOf(asText)
	case strings.HasPrefix(function, "decimal_"):
		return "operators, comparisons and sum are exact for decimal(x)"
	case strings.HasPrefix(function, "uuid"):
		return "give the column default: tx.uuid(0), or pass the UUID as a parameter"
	case strings.HasPrefix(function, "ieee754"):
		return "printf('%!.17g', x) shows all digits of a double"
	case strings.HasPrefix(function, "regr_"), strings.HasPrefix(function, "skewness"), strings.HasPrefix(function, "kurtosis"):
		return "compute it from avg, var_pop, covar_pop and corr"
	}
	return "it concerns the inner workings of SQL, and no values of the group's tables"
}

var tableFunctions = []string{"json_each", "json_tree", "generate_series"}

// authorize is asked by SQLite about everything that a statement would do. It also notes the
// tables and types that the statement reads.
func (c *conn) authorize(action sqlite3.AuthorizerActionCode, first, second, _, _ string) sqlite3.AuthorizerReturnCode {
	var err error
	switch {
	case c.declaring, action == sqlite3.AUTH_SELECT, action == sqlite3.AUTH_RECURSIVE:
	case action == sqlite3.AUTH_READ && strings.HasPrefix(first, mergingMark): // the text as it was written has named its table
	case action == sqlite3.AUTH_READ:
		err = c.noteRead(strings.ToLower(first), second)
	case action != sqlite3.AUTH_FUNCTION:
		err = invalid("SQL can only read the tables of the group's schema: %s", c.tableNames())
	case isInternal(second) && c.run.statement.adapted:
	case !slices.Contains(allowedFunctions, second):
		err = invalid("the function %s is not available: %s", second, insteadOf(second))
	}
	if c.run.fail(err) != nil {
		return sqlite3.AUTH_DENY
	}
	return sqlite3.AUTH_OK
}

func (c *conn) noteRead(name, column string) error {
	s, t := c.run.statement, c.table(name)
	if t == nil {
		// Without a column, the name may be one that WITH defines.
		internal := strings.HasPrefix(name, "sqlite_") || strings.HasPrefix(name, "pragma_")
		if slices.Contains(tableFunctions, name) || column == "" && !internal {
			return nil
		}
		return c.unknownTable(name)
	}
	if !slices.Contains(s.tables, t) {
		s.tables = append(s.tables, t)
	}
	if at, ok := t.Column(column); ok {
		kind := kindOf(t, at)
		s.reads |= 1 << kind
		if other, known := s.kindsByName[column]; known && other != kind {
			kind = lang.KNull
		}
		s.kindsByName[column] = kind
	}
	return nil
}

const (
	asTransaction = `run it with lockstep sql --write, or POST {"statements": [{"sql": "…"}]} to the group's /execute`
	asSchema      = "change the schema document instead, and run lockstep schema apply"
	asOneRequest  = "every statement reads one revision, and a transaction is one POST to the group's /execute"
	asSchemaShow  = "lockstep schema show lists the tables and their columns"
)

// alternatives says for each kind of statement how to do the same in Lockstep.
var alternatives = map[string]string{
	"insert": asTransaction, "replace": asTransaction, "update": asTransaction, "delete": asTransaction,
	"create": asSchema, "alter": asSchema, "drop": asSchema,
	"begin": asOneRequest, "start": asOneRequest, "commit": asOneRequest, "rollback": asOneRequest, "savepoint": asOneRequest,
	"show": asSchemaShow, "describe": asSchemaShow, "pragma": asSchemaShow,
	"explain": "send the SELECT with explain=true, or run lockstep sql --explain",
	"#":       asComment, "/": asComment,
}

// checkText rejects other statements than SELECT with a helpful message. The authorizer would
// reject them too.
func (s *statement) checkText() error {
	if len(s.tokens) == 0 {
		return invalid(`the statement is empty: send {"sql": "select …"}`)
	}
	if strings.Contains(s.text, "\x00") { // SQLite would ignore the rest
		return invalid("the statement has a zero byte: pass such text as a parameter")
	}
	if strings.Contains(s.text, mergingMark) {
		return invalid("the statement has the reserved bytes %q: pass such text as a parameter", mergingMark)
	}
	if err := refuseMisread(s.text); err != nil {
		return err
	}
	if word := verb(s.tokens); word != "select" {
		return invalid("only SELECT is allowed, not %.40q: %s", word,
			cmp.Or(alternatives[word], "begin with SELECT or WITH, and change rows with a POST to the group's /execute"))
	}
	return nil
}
