// Package output prints the results of commands: rows as JSON lines, CSV or a table, and objects.
package output

import (
	"encoding/json"
	"fmt"
	"io"
	"os"

	"golang.org/x/term"
)

// Format is a command's output format.
type Format string

// The formats.
const (
	Table Format = "table" // for people
	JSON  Format = "json"  // one JSON value, indented
	Lines Format = "jsonl" // one JSON object per line
	CSV   Format = "csv"   // only for rows
)

// ParseFormat parses the value of --output. The default is a table on a terminal, and JSON lines otherwise.
func ParseFormat(s string, stdout io.Writer) (Format, error) {
	switch f := Format(s); f {
	case Table, JSON, Lines:
		return f, nil
	case "":
		if IsTerminal(stdout) {
			return Table, nil
		}
		return Lines, nil
	}
	return "", fmt.Errorf("--output %q: want table, json or jsonl", s)
}

// ParseRowFormat is ParseFormat for a command that prints rows, and so CSV too.
func ParseRowFormat(s string, stdout io.Writer) (Format, error) {
	if Format(s) == CSV {
		return CSV, nil
	}
	f, err := ParseFormat(s, stdout)
	if err != nil {
		return f, fmt.Errorf("--output %q: want table, csv, json or jsonl", s)
	}
	return f, nil
}

// Object prints v as one JSON value, on one line or, for JSON, indented. It does not support Table.
func Object(w io.Writer, f Format, v any) error {
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	if f == JSON {
		e.SetIndent("", "  ")
	}
	return wrote(e.Encode(v))
}

// Objects prints a list: one object per line or, for JSON, an array. It does not support Table.
func Objects[T any](w io.Writer, f Format, list []T) error {
	if f == JSON {
		if list == nil {
			list = []T{}
		}
		return Object(w, f, list)
	}
	for _, v := range list {
		if err := Object(w, f, v); err != nil {
			return err
		}
	}
	return nil
}

func wrote(err error) error {
	if err != nil {
		return fmt.Errorf("print: %w", err)
	}
	return nil
}

// IsTerminal reports whether w is a terminal.
func IsTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}
