package documents

import (
	"fmt"
	"os/exec"
	"regexp"
	"strings"
)

// Block is a fenced block of a document.
type Block struct {
	Line   int    // of its first line of text
	Kind   string // sh, console, yaml …
	Text   string
	NotRun string // why it can't run
	Before string // commands to run first
	File   string // file to write the text to
	Varies string // numbers that differ from run to run
	Sample string // why only the first line of each output is compared
}

// Step is a command of a block and its documented output.
type Step struct {
	Line    int // of the document
	Command string
	Shown   []string
	Compare bool // if false, the command only has to succeed
}

// directive matches a comment that applies to the next block.
var directive = regexp.MustCompile(`(?s)^<!-- (not run|before|file|varies|sample):\s+(.*?)\s*-->$`)

// Blocks returns the fenced blocks of a document.
func Blocks(text string) ([]Block, error) {
	var blocks []Block
	var next Block // collects the directives
	lines := strings.Split(text, "\n")
	for i := 0; i < len(lines); i++ {
		trimmed := strings.TrimSpace(lines[i])
		fence, opens := strings.CutPrefix(trimmed, "```")
		switch {
		case strings.HasPrefix(trimmed, "<!--"):
			first := i
			for !strings.HasSuffix(lines[i], "-->") && i < len(lines)-1 {
				i++
			}
			next.take(strings.Join(lines[first:i+1], "\n"))
		case opens:
			indent := lines[i][:strings.Index(lines[i], "`")]
			next.Kind, next.Line = fence, i+2
			for i++; i < len(lines) && strings.TrimSpace(lines[i]) != "```"; i++ {
				next.Text += strings.TrimPrefix(lines[i], indent) + "\n"
			}
			if err := next.check(); err != nil {
				return nil, err
			}
			blocks, next = append(blocks, next), Block{}
		case next != Block{}:
			return nil, fmt.Errorf("line %d: the preceding comment must be directly before a block", i+1)
		}
	}
	return blocks, nil
}

func (b *Block) take(comment string) {
	m := directive.FindStringSubmatch(comment)
	if m == nil {
		return
	}
	switch m[1] {
	case "not run":
		b.NotRun = m[2]
	case "before":
		b.Before = m[2]
	case "file":
		b.File = m[2]
	case "sample":
		b.Sample = m[2]
	case "varies":
		b.Varies = m[2]
	}
}

func (b *Block) check() error {
	if b.Kind == "" && strings.Contains("\n"+b.Text, "\n$ ") {
		return fmt.Errorf("line %d: a block with commands must be marked as console", b.Line)
	}
	if b.NotRun != "" && !strings.Contains(b.NotRun, " ") {
		return fmt.Errorf("line %d: say why the block can't run", b.Line)
	}
	return nil
}

// Steps returns the commands of a block.
func (b Block) Steps() ([]Step, error) {
	if b.File != "" || b.Kind != "sh" && b.Kind != "console" {
		return nil, nil
	}
	var steps []Step
	open := false // the last command continues on the next line
	for i, line := range strings.Split(strings.TrimSuffix(b.Text, "\n"), "\n") {
		command, begins := strings.CutPrefix(line, "$ ")
		switch {
		case open:
			s := &steps[len(steps)-1]
			s.Command += "\n" + line
			open = !complete(s.Command)
		case b.Kind == "sh" && strings.TrimSpace(line) == "":
		case begins || b.Kind == "sh":
			steps = append(steps, Step{Line: b.Line + i, Command: command, Compare: b.Kind == "console"})
			open = !complete(command)
		case len(steps) == 0:
			return nil, fmt.Errorf("line %d: a console block must begin with a command", b.Line+i)
		default:
			s := &steps[len(steps)-1]
			s.Shown = append(s.Shown, line)
		}
	}
	if open {
		return nil, fmt.Errorf("line %d: the command is incomplete", steps[len(steps)-1].Line)
	}
	return steps, nil
}

// complete asks the shell whether a command is complete.
func complete(command string) bool {
	return !strings.HasSuffix(command, `\`) && exec.Command("bash", "-n", "-c", command).Run() == nil
}
