package program_test

import (
	"encoding/json"
	"flag"
	"os"
	"strings"
	"testing"

	"lockstep/engine/lang"
	"lockstep/engine/program"
)

// TestLanguagePage runs the examples in LANGUAGE.md and compares their outcomes with the
// page. -rewrite updates the page.
func TestLanguagePage(t *testing.T) {
	const path = "LANGUAGE.md"
	src, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	out, ran := runPage(t, string(src))
	if ran < 10 {
		t.Errorf("only %d blocks of the page were run", ran)
	}
	if out == string(src) {
		return
	}
	if f := flag.Lookup("rewrite"); f != nil && f.Value.String() == "true" {
		if err := os.WriteFile(path, []byte(out), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	t.Errorf("%s has outdated outcomes; to update it: go test ./engine/program -run LanguagePage -rewrite", path)
}

// runPage runs the code blocks of a page and writes the outcome of each into the text
// block that follows it.
func runPage(t *testing.T, src string) (page string, ran int) {
	s := &story{t: t, env: newEnv(t), state: newMemory()}
	s.language(lang.NewestVersion)
	var out strings.Builder
	kind, block, came := "", "", ""
	for line := range strings.Lines(src) {
		fence, fenced := strings.CutPrefix(strings.TrimSuffix(line, "\n"), "```")
		switch {
		case fenced && kind == "":
			kind, block = fence, ""
		case fenced:
			if kind == "text" {
				out.WriteString(came)
				came = ""
			} else {
				came = s.block(kind, block)
				ran++
			}
			kind = ""
		case kind == "text":
			continue // replaced by the new outcome
		case kind != "":
			block += line
		}
		out.WriteString(line)
	}
	if came != "" {
		t.Error("the last block of the page has no outcome")
	}
	return out.String(), ran
}

// block runs one block: a schema, or transactions or queries. In JSON, each of those begins with a
// brace at the start of a line. Bodies have an empty line between them.
func (s *story) block(kind, text string) string {
	docs, one := strings.Split(strings.ReplaceAll(text, "\n{", "\n\x00{"), "\x00"), s.told
	switch kind {
	case "yaml":
		return s.schema(text)
	case "json tx":
	case "json query":
		one = s.query
	case "body tx":
		docs = bodies(text)
	case "body query":
		docs, one = bodies(text), s.query
	default:
		s.t.Fatalf("unknown kind of block %q", kind)
	}
	var out strings.Builder
	for _, doc := range docs {
		out.WriteString(one(doc))
	}
	return out.String()
}

func bodies(text string) (docs []string) {
	for body := range strings.SplitSeq(text, "\n\n") {
		doc, _ := json.Marshal(map[string]string{"body": body})
		docs = append(docs, string(doc))
	}
	return docs
}

// told returns the outcome of a transaction and its messages.
func (s *story) told(doc string) string {
	before := len(s.state.emitted)
	out := s.tx(doc, program.CostLimit)
	for _, message := range s.state.emitted[before:] {
		if !strings.HasPrefix(message, "later ") {
			message = "emitted " + message
		}
		out += "  " + message + "\n"
	}
	return out
}
