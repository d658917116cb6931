package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
)

// maxStatementBytes limits unfinished input. It is above the server's limit for a statement.
const maxStatementBytes = 1 << 20

// sqlToken matches quoted text, comments, semicolons and white space. Quotes and comments may
// still be open.
var sqlToken = regexp.MustCompile(`'[^']*'?|"[^"]*"?|\x60[^\x60]*\x60?|\[[^\]]*\]?|--.*|(?s:/\*.*?(?:\*/|$))|;|\s+`)

// oneLine removes comments and line breaks, except in quotes. It keeps an open comment.
func oneLine(text string) string {
	squeeze := func(token string) string {
		if strings.TrimSpace(token) == "" || token[0] == '-' || token[0] == '/' && strings.HasSuffix(token[2:], "*/") {
			return " "
		}
		return token
	}
	// The second pass joins the spaces around a comment.
	return strings.TrimSpace(sqlToken.ReplaceAllStringFunc(sqlToken.ReplaceAllStringFunc(text, squeeze), squeeze))
}

// sqlSplitter collects lines until they form statements.
type sqlSplitter struct{ pending strings.Builder }

// add returns the statements or the dot command that a line completes.
func (p *sqlSplitter) add(line string) (complete []string, err error) {
	if isDotCommand(line) && p.empty() {
		p.pending.Reset()
		return []string{strings.TrimSpace(line)}, nil
	}
	if p.pending.Len()+len(line) > maxStatementBytes {
		p.pending.Reset()
		return nil, fmt.Errorf("a statement is longer than %d bytes: check its quotes and its semicolon", maxStatementBytes)
	}
	p.pending.WriteString(line + "\n")
	if !strings.Contains(line, ";") {
		return nil, nil
	}
	text, start := p.pending.String(), 0
	for _, at := range sqlToken.FindAllStringIndex(text, -1) {
		if text[at[0]] != ';' {
			continue
		}
		if oneLine(text[start:at[0]]) != "" {
			complete = append(complete, strings.TrimSpace(text[start:at[1]]))
		}
		start = at[1]
	}
	p.pending.Reset()
	p.pending.WriteString(text[start:])
	return complete, nil
}

func (p *sqlSplitter) empty() bool { return oneLine(p.pending.String()) == "" }

// script runs statements until one fails. The last one needs no semicolon.
func (s *sqlRunner) script(ctx context.Context, in io.Reader) error {
	var split sqlSplitter
	lines, number := bufio.NewScanner(in), 0
	lines.Buffer(nil, maxStatementBytes)
	located := func(err error) error {
		if err == nil || err.Error() == "" { // without text, it was already reported
			return err
		}
		return fmt.Errorf("the statement that ends in line %d: %w", number, err)
	}
	for lines.Scan() {
		number++
		statements, err := split.add(lines.Text())
		for i := 0; err == nil && i < len(statements); i++ {
			err = s.run(ctx, statements[i])
		}
		if errors.Is(err, errQuit) {
			return nil
		}
		if err != nil {
			return located(err)
		}
	}
	if err := lines.Err(); err != nil {
		return fmt.Errorf("reading line %d: %w", number+1, err)
	}
	if split.empty() {
		return nil
	}
	return located(s.run(ctx, strings.TrimSpace(split.pending.String())))
}
