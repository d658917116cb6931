package importer

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"encoding/json/jsontext"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"lockstep/engine"
	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

const defaultCost = 100_000 // of evaluating a key's default

var callThatDraws = regexp.MustCompile(`\btx\s*\.\s*(id|uuid|random)\b`)

// keyWatch notices rows of one input that meet: by their keys, or by a default that they would share.
type keyWatch struct {
	matcher *Matcher
	names   []string  // of the values in a row that is an array
	columns []watched // the key, and then the other columns whose default draws
	key     int       // how many of them are the key
	drawn   []string  // the columns whose default draws
	seen    *repeats

	answered, ownDefaults bool // see client.ImportResult
	warned                bool

	assumed string // an opaque column that some row has left out

	input   bytes.Buffer
	decoder jsontext.Decoder
	encoded []byte
}

type watched struct {
	name     string
	kind     lang.Type
	fallback *lang.Expr  // the default, or nil
	opaque   bool        // the default doesn't draw, and needs functions or zones, which a writer may not read
	given    bool        // in the present row
	value    value.Value // if it is given
}

func newKeyWatch(m *Matcher, names []string) (*keyWatch, error) {
	w := &keyWatch{matcher: m, names: names, seen: newRepeats()}
	if m == nil {
		return w, nil
	}
	env, err := lang.NewEnv()
	if err == nil {
		env, err = env.At(lang.NewestVersion)
	}
	if err != nil {
		return nil, err
	}
	w.key = len(m.table.Key)
	others := slices.DeleteFunc(m.columns(), func(name string) bool { return slices.Contains(m.table.Key, name) })
	for i, name := range slices.Concat(m.table.Key, others) {
		declared, c := m.table.Columns[name], watched{name: name}
		c.kind, _ = schema.ScalarType(declared.Type)
		c.kind.Nullable = declared.Optional
		var source string
		if json.Unmarshal(declared.Default, &source) == nil {
			c.fallback, _ = env.Compile(source, lang.NewScope(lang.TxFull), nil) // the group has accepted it
			c.opaque = c.fallback == nil && !callThatDraws.MatchString(source)
		} else if v, problem := lang.DecodeJSON(jsontext.NewDecoder(bytes.NewReader(declared.Default)), c.kind); problem == nil {
			c.fallback = lang.Literal(v, c.kind)
		}
		c.opaque = c.opaque || declared.Computed != ""
		if c.fallback.Draws() {
			w.drawn = append(w.drawn, name)
		}
		if i < w.key || c.fallback.Draws() {
			w.columns = append(w.columns, c)
		}
	}
	return w, nil
}

// read finds the watched columns in a row. A value that the table would reject counts as missing.
func (w *keyWatch) read(row []byte) {
	for i := range w.columns {
		w.columns[i].given = false
	}
	w.input = *bytes.NewBuffer(row)
	d := &w.decoder
	d.Reset(&w.input)
	start, err := d.ReadToken()
	named := start.Kind() == '{'
	for i, left := 0, len(w.columns); err == nil && left > 0 && (named && d.PeekKind() == '"' || !named && i < len(w.names)); i++ {
		var name string
		if named {
			token, _ := d.ReadToken()
			name = token.String()
		} else {
			name = w.names[i]
		}
		name = cmp.Or(w.matcher.newNames[name], name)
		at := slices.IndexFunc(w.columns, func(c watched) bool { return c.name == name && !c.given })
		if at < 0 || d.PeekKind() == 'n' && !w.columns[at].kind.Nullable {
			err = d.SkipValue()
			continue
		}
		v, problem := lang.DecodeJSON(d, w.columns[at].kind)
		if problem != nil {
			return
		}
		w.columns[at].value, w.columns[at].given = v, true
		left--
	}
}

// separateDraws ends a batch before the second row that needs a default such as tx.uuid(0), unless
// the group is known to give each row its own.
func (j *job) separateDraws(b *batch) {
	w, needed := j.keys, false
	for i := 0; i < len(b.items) && len(w.drawn) > 0 && !w.ownDefaults; i++ {
		w.read(b.items[i].Row)
		if b.items[i].Rejected != nil || !slices.ContainsFunc(w.columns, func(c watched) bool { return !c.given && c.fallback.Draws() }) {
			continue
		}
		if !needed {
			needed = true
			continue
		}
		if b.cut(i); w.answered && !w.warned {
			w.warned = true
			j.Notify(fmt.Sprintf("the rows are sent one at a time, so that each gets its own default for %s; this is much faster after: lockstep cluster format %d",
				strings.Join(w.drawn, " and "), engine.FormatGuards))
		}
	}
}

// watchKeys remembers the keys of a batch. Without a flag for existing rows, the table reports repeats.
// The revision is 0 for rows of an earlier run.
func (j *job) watchKeys(items []item, revision uint64) {
	w := j.keys
	if w.key == 0 || j.Existing == "" && !j.DryRun {
		return
	}
	now := time.Now()
	tx := &lang.Tx{Revision: int64(revision), Now: value.OfTimestamp(now.Unix(), int32(now.Nanosecond()))}
	for i := range items {
		if items[i].Rejected == nil && w.encodeKey(items[i].Row, tx) {
			w.seen.add(0, w.encoded, items[i].Line)
		}
	}
}

// encodeKey reports whether it knows the row's key. tx stands in for the transaction of the row's batch.
func (w *keyWatch) encodeKey(row []byte, tx *lang.Tx) bool {
	w.read(row)
	return w.encodeRead(tx)
}

// encodeRead is encodeKey for the row that was read last.
func (w *keyWatch) encodeRead(tx *lang.Tx) bool {
	w.encoded = w.encoded[:0]
	for _, c := range w.columns[:w.key] {
		if !c.given && c.opaque {
			c.value, w.assumed = value.Value{}, c.name
		} else if !c.given {
			if c.fallback == nil || c.fallback.Draws() {
				return false
			}
			var fault *lang.Fault
			c.value, fault = c.fallback.Eval(&lang.Frame{Slots: make([]value.Value, schema.FirstSlot), Tx: tx, Meter: &lang.Meter{Limit: defaultCost}})
			if _, constant := c.fallback.Const(); fault != nil || !constant && tx.Revision == 0 {
				return false
			}
		}
		if c.value.Kind() == value.Decimal {
			c.value = value.TrimDecimal(c.value) // 1.5 and 1.50 are one key
		}
		w.encoded = value.AppendBinary(w.encoded, c.value)
	}
	return true
}

// reportRepeats says if rows of the input have met each other.
func (j *job) reportRepeats(ctx context.Context) {
	found, err := j.keys.seen.find(ctx)
	if err != nil && ctx.Err() == nil {
		j.Notify("it is unknown whether the input repeats a key, and so whether its rows have replaced each other: " + err.Error())
	}
	r, ok := found[0]
	if !ok || err != nil {
		return
	}
	j.report.Repeated = r.count
	rows := fmt.Sprintf("%d rows repeat", r.count)
	if r.count == 1 {
		rows = "1 row repeats"
	}
	if j.keys.assumed != "" {
		rows = "unless the default of " + j.keys.assumed + " has changed between batches, " + rows
	}
	effect := map[string]string{"": "The later row is rejected", "skip": "The later row is skipped", "update": "The later row replaces the earlier one"}
	j.Notify(fmt.Sprintf("%s the key (%s) of an earlier row of the input; the first is line %d, which repeats line %d. %s.",
		rows, strings.Join(j.Matcher.table.Key, ", "), r.line, r.earlier, effect[j.Existing]))
}

// needs explains a column that the input lacks. A key's default can't be added later, and most
// defaults would give all rows one key.
func (m *Matcher) needs(column string) error {
	if slices.Contains(m.table.Key, column) {
		return fmt.Errorf("%s needs the column %s, because it is in the key: add it to the input, or import into a new table with --create, which numbers rows without a key", m.name, column)
	}
	return fmt.Errorf("%s needs the column %s: add it to the input, or give it a default in the schema", m.name, column)
}
