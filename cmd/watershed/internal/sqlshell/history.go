package sqlshell

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode"
)

// maxHistory is how many statements are kept.
const maxHistory = 1000

// history has earlier statements, each as one line. The zero history keeps them in memory alone.
type history struct {
	lines []string // the latest is last
	file  *os.File
	err   error // the first in writing to it
}

// openHistory returns the history in a file that only its owner can read, since statements quote data. Several prompts can share it.
func openHistory(name string) (*history, error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	h := &history{file: f}
	if err := h.load(); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return h, nil
}

func (h *history) load() error {
	info, err := h.file.Stat()
	if err != nil || !info.Mode().IsRegular() { // a link to /dev/null turns the file off
		return err
	}
	if err := h.file.Chmod(0o600); err != nil {
		return err
	}
	text, err := io.ReadAll(h.file)
	if err != nil {
		return err
	}
	h.lines = strings.FieldsFunc(string(text), unicode.IsControl)
	if len(h.lines) < 2*maxHistory {
		return nil
	}
	h.lines = h.lines[len(h.lines)-maxHistory:]
	if err := h.file.Truncate(0); err != nil {
		return err
	}
	_, err = fmt.Fprintln(h.file, strings.Join(h.lines, "\n"))
	return err
}

// remember adds a statement, unless it is the latest already, or is no line that the editor can show.
func (h *history) remember(line string) {
	if strings.ContainsFunc(line, unicode.IsControl) || len(line) >= maxLine || h.Len() > 0 && h.At(0) == line {
		return
	}
	h.lines = append(h.lines, line)
	if h.file != nil && h.err == nil {
		_, h.err = fmt.Fprintln(h.file, line)
	}
}

// Add implements term.History. It drops the line, which may be only a part of a statement.
func (*history) Add(string) {}

// Len implements term.History.
func (h *history) Len() int { return len(h.lines) }

// At implements term.History.
func (h *history) At(i int) string { return h.lines[len(h.lines)-1-i] }

// Close closes the file, and reports whether all statements are in it.
func (h *history) Close() error {
	if h.file == nil {
		return nil
	}
	return errors.Join(h.err, h.file.Close())
}
