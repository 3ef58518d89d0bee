package secure

import (
	"fmt"
	"slices"
	"strings"
)

// Mode is a deployment's stage in the move from plain text to TLS. Each step is a rolling restart of all regions.
type Mode string

// Unset is the mode of a configuration without a tls section. It acts like Off, and is valid only on loopback addresses.
const (
	Unset   Mode = ""
	Off     Mode = "off"     // plain text, said on purpose
	Accept  Mode = "accept"  // takes both, dials in plain text
	Prefer  Mode = "prefer"  // takes both, dials with TLS
	Require Mode = "require" // TLS alone
)

// ParseMode reads a mode that a file names.
func ParseMode(s string) (Mode, error) {
	if m := Mode(s); slices.Contains([]Mode{Off, Accept, Prefer, Require}, m) {
		return m, nil
	}
	return Unset, fmt.Errorf("mode is %q; expected %s", s, strings.Join([]string{"off", "accept", "prefer", "require"}, " | "))
}

// TakesTLS reports whether listeners accept TLS connections.
func (m Mode) TakesTLS() bool { return m == Accept || m == Prefer || m == Require }

// TakesPlain reports whether plain connections may do what they could before there was TLS.
func (m Mode) TakesPlain() bool { return m != Require }

// DialsTLS reports whether this node dials others with TLS.
func (m Mode) DialsTLS() bool { return m == Prefer || m == Require }
