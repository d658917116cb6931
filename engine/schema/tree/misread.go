package tree

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"lockstep/engine/prose"
)

// standardTags say only what type a value has. Any other tag is probably the beginning of an expression.
var standardTags = strings.Fields("!!str !!int !!float !!bool !!null !!map !!seq !!binary !!timestamp !!merge !!set !!omap !!pairs")

// proofreader refuses valid YAML that means something else than it shows.
type proofreader struct {
	*page
	typed  map[*yaml.Node]typing
	quoted map[int]bool // the positions of odd line ends that are safe in their quotes
}

func proofread(src []byte, doc *yaml.Node) (map[*yaml.Node]typing, *Problem) {
	r := proofreader{newPage(src), map[*yaml.Node]typing{}, map[int]bool{}}
	problem := r.node(doc.Content[0], nil)
	for _, start := range r.starts[1:] {
		if problem == nil && r.at(start-1) != '\n' && !r.quoted[start-1] {
			problem = problemAt(r.mark(start-1), nil, `%s, or \u%04x in double quotes`, Lookalike(r.at(start-1)), r.at(start-1))
		}
	}
	return r.typed, problem
}

func problemAt(m Mark, at *Path, format string, args ...any) *Problem {
	return &Problem{Pointer: at.String(), JSONPointer: at.Pointer(), Line: m.Line, Column: m.Column, Detail: prose.Sprintf(format, args...)}
}

func (r *proofreader) node(y *yaml.Node, at *Path) *Problem {
	begin, tag := r.content(y)
	// The library drops a single ! without a trace.
	if tag >= 0 && (r.isBlank(tag+1) || !slices.Contains(standardTags, y.ShortTag())) {
		meant := r.restOfLine(tag)
		if y.Kind == yaml.ScalarNode && y.Style&^yaml.TaggedStyle == 0 && y.Value != "" {
			meant = string(r.text[tag:r.until(tag, blanks)]) + " " + y.Value
		}
		if y.Style&blockStyles != 0 {
			return problemAt(r.mark(tag), at, "%s; write it within the block, as in !(…)", droppedTag)
		}
		return problemAt(r.mark(tag), at, "%s", needsQuoting(meant))
	}
	if y.Kind == yaml.ScalarNode {
		return r.scalar(y, begin, at)
	}
	if r.at(begin) == '[' && isListedValue(at.Index(0)) {
		r.doubtHash(y, begin+1, at)
	}
	for i, child := range y.Content {
		place := placeOfChild(y, i, at)
		if p := cmp.Or(r.node(child, place), r.lostSetting(y, i, place)); p != nil {
			return p
		}
		r.doubtSplitNumber(y, i, place)
	}
	return nil
}

// maxPlaceBytes limits the keys of a place together. Each check prints the place, so a long one would cost quadratic time.
const maxPlaceBytes = 512

// placeOfChild returns the parent's own place if that of the child would be too long.
func placeOfChild(parent *yaml.Node, i int, at *Path) *Path {
	place := at.Index(i)
	if parent.Kind == yaml.MappingNode {
		place = at.Key(parent.Content[i-i%2].Value)
	}
	const bytesPerLevel = 8
	size := 0
	for p := place; p != nil; p = p.up {
		size += len(p.key) + bytesPerLevel
	}
	if size > maxPlaceBytes {
		return at
	}
	return place
}

// lostSetting finds a value that is empty although its author has typed one. Other places than settings
// refuse an empty value or its unknown key themselves.
func (r *proofreader) lostSetting(parent *yaml.Node, i int, at *Path) *Problem {
	y := parent.Content[i]
	isValue := parent.Kind == yaml.MappingNode && i%2 == 1
	isEmpty := y.Kind == yaml.ScalarNode && y.Style == 0 && y.Value == ""
	if !isValue || !isEmpty || !inSetting.MatchString(at.Pointer()) {
		return nil
	}
	key, _ := r.content(parent.Content[i-1])
	colon := r.until(key, ":,}")
	followsValue := i > 1 && parent.Content[i-2].Value != ""
	switch {
	case y.Anchor != "":
		return problemAt(r.mark(key), at, "YAML reads a leading & as the name of a value, so this one is empty; put it in quotes")
	case r.at(colon) != ':' && followsValue:
		return problemAt(r.mark(key), at, "inside {…} a comma ends the value; put a value that has a comma in quotes")
	case r.at(colon) == ':' && r.at(colon+1) != '\n' && r.at(colon+2) == '#' && !r.isBlank(colon+3):
		return problemAt(r.mark(key), at, "# begins a comment of YAML, so this value is empty; put it in quotes, as in '#fff'")
	}
	return nil
}

func (r *proofreader) scalar(y *yaml.Node, begin int, at *Path) *Problem {
	if y.Value == "" {
		r.doubtHash(y, begin, at)
		r.doubtCommentedExpression(y, begin, at)
		return nil
	}
	lines, end := r.follow(y, begin)
	if len(lines) > 1 || y.Style&blockStyles != 0 {
		r.typed[y] = typing{lines: lines}
	}
	for i := begin; y.Style&quotedStyles != 0 && i <= end; i++ {
		if r.at(i) == '\u2028' || r.at(i) == '\u2029' {
			r.quoted[i] = !r.isBlank(i-1) && !r.isBlank(i+1) // the library would drop those blanks
		}
	}
	after := end
	if y.Style&quotedStyles != 0 {
		after++
	}
	if r.at(after) == ',' && isListedValue(at) {
		r.doubtHash(y, after+1, at)
	}
	if y.Style&(quotedStyles|blockStyles) != 0 {
		return r.swallowedLine(y, lines, at)
	}
	return cmp.Or(r.swallowedLine(y, lines, at), r.joinedItem(y, lines, at), r.curlyQuoted(y, at), r.cutByComment(y, end, at))
}

// doubt turns a problem into a warning, because the text may be intended.
func (r *proofreader) doubt(y *yaml.Node, p *Problem) *Problem {
	r.typed[y] = typing{r.typed[y].lines, p}
	return nil
}

// These match quoted text, and in their group a comment.
var (
	celComments   = regexp.MustCompile(celText + `|\w://\S*|(//.*)`)
	bodyComments  = regexp.MustCompile(celText + `|((?://|#|\s--\s).*)`)
	shellComments = regexp.MustCompile(`\\.|'[^']*'|"(?:[^"\\]|\\.)*"|(?:^|\s)(#.*)`)

	inCommand = regexp.MustCompile(`^/(run|verify|health/run)(/\d+)?$`)
	// inSetting matches the places of tasks and consumers that take any text under any name.
	inSetting = regexp.MustCompile(`^/(env|secrets|labels|payload|push/headers|push/secret)\b`)
	// inTestData matches the places of a test file that have no code.
	inTestData = regexp.MustCompile(`^/given/|^/tests/\d+/(name|given|rows|transactions/\d+/(params|query/params|expect|append))\b`)
)

const celText = `\b[rR]'[^'\n]*'|\b[rR]"[^"\n]*"|(?s:'''.*?'''|""".*?""")|'(?:[^'\\\n]|\\.)*'|"(?:[^"\\\n]|\\.)*"`

// commentsAt returns the comments of the language that a place has, or nil.
func commentsAt(at *Path) *regexp.Regexp {
	switch {
	case at == nil || inSetting.MatchString(at.Pointer()) || inTestData.MatchString(at.Pointer()):
		return nil
	case at.key == "body":
		return bodyComments
	case inCommand.MatchString(at.Pointer()):
		return shellComments
	}
	return celComments
}

// swallowedLine finds code that has become part of a comment, because YAML has joined their lines.
func (r *proofreader) swallowedLine(y *yaml.Node, lines []Mark, at *Path) *Problem {
	if len(lines) < 2 || y.Style&yaml.LiteralStyle != 0 || commentsAt(at) == nil {
		return nil
	}
	next := 1
	for _, match := range commentsAt(at).FindAllStringSubmatchIndex(y.Value, -1) {
		begin, end := match[2], match[3]
		for ; next < len(lines) && lines[next].Offset < end; next++ {
			rest := y.Value[lines[next].Offset:]
			if lines[next].Offset <= begin+1 || rest[0] == '#' || strings.HasPrefix(rest, "//") {
				continue
			}
			how := "YAML joins the lines of this value, so this line's comment swallows line %d; write the value as a block that begins with |"
			if y.Style&yaml.FoldedStyle != 0 {
				how = "a block that begins with > is folded into one line, so this line's comment swallows line %d; begin it with | instead"
			}
			p := problemAt(lineAt(lines, begin+1), at, how, lines[next].Line)
			if r.wrappedByProgram(y, lines[next]) {
				return r.doubt(y, p)
			}
			return p
		}
	}
	return nil
}

// wrapColumn is the width after which programs that write YAML break a quoted text, also within its comments.
const wrapColumn = 78

func (r *proofreader) wrappedByProgram(y *yaml.Node, line Mark) bool {
	widthBefore := r.starts[line.Line-1] - r.starts[line.Line-2]
	return y.Style&quotedStyles != 0 && strings.Contains(y.Value, "\n") && widthBefore > wrapColumn
}

// joinedItem finds an item of a list that has become part of the one before.
func (r *proofreader) joinedItem(y *yaml.Node, lines []Mark, at *Path) *Problem {
	if at == nil || at.index < 0 || len(lines) < 2 || !strings.HasPrefix(y.Value[lines[1].Offset:], "- ") {
		return nil
	}
	p := problemAt(lines[1], at, "an item that is indented further continues the one before, as %.60q; indent the items equally, or put quotes around both", y.Value)
	if mayBeOperand := strings.ContainsAny(y.Value[:lines[1].Offset-1], " .("); mayBeOperand {
		return r.doubt(y, p)
	}
	return p
}

// inCurlyQuotes also matches a piece that a comma has cut off.
var inCurlyQuotes = regexp.MustCompile(`^(?:[‘‚“„”][^‘’“”]*|[‘’‚“„”].*[‘’“”'"])$`)

// nameOfTest matches a place that only people read.
var nameOfTest = regexp.MustCompile(`^/tests/\d+/name$`)

// curlyQuoted only doubts, because released exports have such texts. An expression is refused by its review.
// The message lacks the text, which may be a secret.
func (r *proofreader) curlyQuoted(y *yaml.Node, at *Path) *Problem {
	if !inCurlyQuotes.MatchString(y.Value) || nameOfTest.MatchString(at.Pointer()) {
		return nil
	}
	return r.doubt(y, problemAt(Mark{Line: y.Line, Column: y.Column}, at,
		`YAML takes these curly quotes as part of the text; write ' or " instead, or around them if they are intended`))
}

var (
	closedQuotes = regexp.MustCompile(`\b'\b|` + celText)
	openingQuote = regexp.MustCompile(`\B['"]`)
)

// cutByComment finds a # that was meant as part of a value without quotes, which ends at end.
func (r *proofreader) cutByComment(y *yaml.Node, end int, at *Path) *Problem {
	hash := r.afterSpaces(end)
	if r.at(hash) != '#' {
		return nil
	}
	comment := r.restOfLine(end)
	p := problemAt(r.mark(hash), at, "# begins a comment of YAML, so the value ends before it; if it is part of the value, write %.100q", y.Value+comment)
	open := openingQuote.FindString(closedQuotes.ReplaceAllString(y.Value, ""))
	switch {
	case open != "" && strings.Contains(comment, open):
		return p
	case isListedValue(at) && hash == end+1 && !r.isBlank(hash+1):
		return r.doubt(y, p)
	}
	return nil
}

const droppedTag = "YAML reads a leading ! as a tag, and drops it"

// needsQuoting explains why YAML doesn't read a value as it was typed.
func needsQuoting(value string) string {
	if before, _, found := strings.Cut(value, " #"); found && !unfinished(before) {
		value = before
	}
	cause := `YAML reads ": " as the end of a key`
	switch value[0] {
	case '!':
		cause = droppedTag
	case '{':
		cause = "YAML reads a leading { as the beginning of an object"
	case '\'', '"', '[':
		cause = "YAML ends a value at the quote or bracket that closes its first one"
	case '*', '&':
		cause = "YAML reads a leading " + value[:1] + " as the name of another value"
	case '@', '%', '`':
		cause = "no value of YAML begins with " + value[:1]
	}
	return prose.Sprintf("%s; put the whole value in quotes: %.100q", cause, strings.TrimSpace(value))
}
