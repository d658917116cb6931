package dev

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
)

// maxLineBytes is what a terminal allows in a line.
const maxLineBytes = 4096

// Keyboard reads the answers to questions that may be withdrawn. It reads only after a question,
// because reading stops a job in the background.
type Keyboard struct {
	In *os.File

	mu     sync.Mutex
	answer chan string // of the last question; nil unless a read is waiting, which may outlast its question
}

// Ask prints a question, and returns a channel for the answer. What was typed before doesn't count.
func (k *Keyboard) Ask(w io.Writer, question string) (<-chan string, error) {
	if err := discardTyped(k.In); err != nil {
		return nil, fmt.Errorf("preparing the terminal for a question: %w", err)
	}
	answer := make(chan string, 1)
	k.mu.Lock()
	if k.answer == nil {
		go k.read()
	}
	k.answer = answer
	k.mu.Unlock()
	_, err := io.WriteString(w, question)
	return answer, err
}

func (k *Keyboard) read() {
	line := make([]byte, maxLineBytes)
	n, _ := k.In.Read(line) // a terminal returns one line; an error is an empty answer
	k.mu.Lock()
	defer k.mu.Unlock()
	k.answer <- strings.TrimSpace(string(line[:n]))
	k.answer = nil
}
