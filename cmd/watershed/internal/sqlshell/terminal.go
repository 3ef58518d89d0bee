package sqlshell

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode/utf8"

	"golang.org/x/term"
)

// maxLine is how many characters the editor takes in one line. It drops the rest.
const maxLine = 4096

// newTerminal returns a reader of what is typed at a terminal. Ctrl-C discards the statement, and Ctrl-D ends the input. Between
// statements the terminal is in its usual mode, so Ctrl-C is a signal then.
func newTerminal(in *os.File, out io.Writer, h *history) *reader {
	k := &keys{in: in}
	t := term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{k, out}, "")
	t.History = h
	r := &reader{pending: statement{Line: 1, Column: 1}, remember: h.remember}
	r.readLine = func(ctx context.Context, more bool) (_ string, err error) {
		usual, err := term.MakeRaw(int(in.Fd()))
		if err != nil {
			return "", fmt.Errorf("set up the terminal: %w", err)
		}
		defer func() { err = errors.Join(err, term.Restore(int(in.Fd()), usual)) }()
		if width, height, err := term.GetSize(int(in.Fd())); err == nil && width > 0 {
			_ = t.SetSize(width, height) // if the terminal can't be written to, the next read says so
		}
		t.SetPrompt(map[bool]string{false: "watershed> ", true: "        -> "}[more])
		line, err := await(ctx, t.ReadLine)
		switch {
		case err != nil:
			fmt.Fprint(out, "\r\n")
			r.discard()
		case utf8.RuneCountInString(line) >= maxLine:
			fmt.Fprintf(out, "The line is too long: write the statement in lines of less than %d characters.\r\n", maxLine)
			return "", errDiscarded
		case k.interrupted && strings.HasSuffix(line, "^C"):
			k.interrupted = false
			return "", errDiscarded
		}
		return line, err
	}
	return r
}

// keys passes on what is typed, but for two keys. The editor would take Ctrl-C for the end of the input, and drop a tab.
type keys struct {
	in          io.Reader
	typed       []byte
	interrupted bool
}

func (k *keys) Read(p []byte) (int, error) {
	const ctrlC, toLineEnd = "\x03", "\x05"
	if len(k.typed) == 0 {
		n, err := k.in.Read(p)
		if n == 0 {
			return 0, err
		}
		k.interrupted = k.interrupted || bytes.Contains(p[:n], []byte(ctrlC))
		k.typed = []byte(strings.NewReplacer(ctrlC, toLineEnd+"^C\r", "\t", " ").Replace(string(p[:n])))
	}
	n := copy(p, k.typed)
	k.typed = k.typed[n:]
	return n, nil
}
