package javatime

import (
	"testing"
	"time"
)

// What Java gives is compared in processor/sql/transpile.
func FuzzATimeIsReadAsItWasWritten(f *testing.F) {
	f.Add("yyyyMMddHHmmssSSS", "20260301100507250", uint32(0))
	f.Add("d MMMM yyyy h:mm a 'o''clock' XXX", "1 March 2026 12:05 AM o'clock Z", uint32(1772359507))
	whole, _ := Compile("dd/MMM/yyyy'T'hh:mm:ss a Z", true)
	f.Fuzz(func(t *testing.T, pattern, text string, seconds uint32) {
		at := time.Unix(int64(seconds), 0).UTC()
		if p, err := Compile(pattern, true); err == nil { // no text makes these panic
			p.Parse(text)
			p.Scan(text + p.Format(at))
		}
		parsed, _ := whole.Parse(whole.Format(at))
		scanned, _, _ := whole.Scan(whole.Format(at))
		if !parsed.Equal(at) || !scanned.Equal(at) {
			t.Errorf("%s is read as %s and %s", at, parsed, scanned)
		}
	})
}
