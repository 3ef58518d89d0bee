package summary

import (
	"cmp"
	"fmt"
	"slices"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// The questions.
const (
	serving   = "serving"
	late      = "late"
	apart     = "apart"
	decisions = "decisions"
	changes   = "changes"
)

// The levels.
const (
	fine     = "fine"
	unknown  = "unknown"
	warning  = "warning"
	critical = "critical"
)

var (
	questions = []string{serving, late, apart, decisions, changes}
	levels    = []string{fine, unknown, warning, critical}
	// kinds orders findings of the same level: causes come before their effects.
	kinds = []string{
		"region", "leader", "owner", "disk", "kafka", "node", "majority", "takeover", "standby", "limit", "certificate", "revocation", "tokens", "provider",
		"rows", "watermark", "stall", "link", "outage", "conflict", "source", "replica", "held", "resync", "unknown",
	}
)

// find records a finding, and returns it so that the caller can add a time and a command.
func (s *Summary) find(question, kind, level string, about *watershedv1.Subject, format string, args ...any) *watershedv1.Finding {
	f := &watershedv1.Finding{Kind: kind, Level: level, About: about, Text: sentence(format, args...)}
	s.findings[question] = append(s.findings[question], f)
	return f
}

// compareLevels puts the worse level first.
func compareLevels(a, b string) int {
	return cmp.Compare(slices.Index(levels, b), slices.Index(levels, a))
}

// worseFinding puts the worse finding first: by level, kind, number of shards and age.
func worseFinding(a, b *watershedv1.Finding) int {
	return cmp.Or(compareLevels(a.GetLevel(), b.GetLevel()),
		cmp.Compare(slices.Index(kinds, a.GetKind()), slices.Index(kinds, b.GetKind())),
		cmp.Compare(b.GetAbout().GetShardCount(), a.GetAbout().GetShardCount()),
		cmp.Compare(a.GetSinceMs(), b.GetSinceMs()))
}

// levelOf returns the level of the first finding whose subject matches.
func levelOf(sorted []*watershedv1.Finding, match func(*watershedv1.Subject) bool) string {
	for _, f := range sorted {
		if match(f.GetAbout()) {
			return f.GetLevel()
		}
	}
	return fine
}

// answer returns the answer to a question, with at most so many findings of each kind.
func (s *Summary) answer(question string, most int) *watershedv1.Answer {
	out := &watershedv1.Answer{Question: question, Level: fine, Text: s.calm[question], Counts: map[string]uint32{}}
	all := s.findings[question]
	for _, f := range all {
		out.Counts[f.GetKind()]++
		if int(out.Counts[f.GetKind()]) <= most {
			out.Findings = append(out.Findings, f)
		}
	}
	if len(all) == 0 {
		return out
	}
	out.Level, out.About = all[0].GetLevel(), all[0].GetAbout()
	switch {
	case question == changes: // what is known has changed all the same
		out.Text += " " + all[0].GetText()
	case len(all) > 1:
		out.Text = fmt.Sprintf("%s See %s.", all[0].GetText(), count(len(all)-1, "other finding"))
	default:
		out.Text = all[0].GetText()
	}
	return out
}
