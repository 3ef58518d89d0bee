package history

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
)

// Kind says what a client asked for.
type Kind string

// The kinds of operations.
const (
	Put    Kind = "put"
	Swap   Kind = "swap" // puts Value if the key is at the version Expect, "" for no value
	Delete Kind = "delete"
	Get    Kind = "get"
)

// Ack says what a client was told.
type Ack string

// What a client can be told.
const (
	Done    Ack = "done"
	Differs Ack = "differs" // for Swap: the key was at another version, which is Version
	Refused Ack = "refused" // it did not happen
	Unknown Ack = "unknown" // it may have happened, or happen yet
)

// Operation is one call of a client. Every write has a unique value.
type Operation struct {
	Client  int    `json:"client"`
	Key     string `json:"key"`
	Kind    Kind   `json:"kind"`
	Value   string `json:"value,omitempty"`  // written, or read; "" for none
	Expect  string `json:"expect,omitempty"` // of Swap
	Ack     Ack    `json:"outcome"`
	Version string `json:"version,omitempty"` // of the value that was written or read, or that made a Swap fail; "" for none
	Call    int64  `json:"call"`              // in ns since the recording began
	Return  int64  `json:"return"`
	Error   string `json:"error,omitempty"`
}

// String returns the operation in a line.
func (o Operation) String() string {
	b, err := json.Marshal(o)
	if err != nil {
		return err.Error()
	}
	return string(b)
}

// Encode returns a history as Read reads it.
func Encode(ops []Operation) (lines []byte) {
	for _, o := range ops {
		lines = fmt.Appendln(lines, o)
	}
	return lines
}

// Read reads a history from a file.
func Read(path string) (ops []Operation, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("read history: %w", err)
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	d := json.NewDecoder(f)
	d.DisallowUnknownFields()
	for {
		var o Operation
		switch err := d.Decode(&o); {
		case errors.Is(err, io.EOF):
			return ops, nil
		case err != nil:
			return nil, fmt.Errorf("%s, operation %d: %w", path, len(ops)+1, err)
		}
		ops = append(ops, o)
	}
}
