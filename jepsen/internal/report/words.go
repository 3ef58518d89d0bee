package report

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
)

// Sentence is the verdict on the whole run.
func (s *summary) Sentence() string {
	all := plural(len(s.Lines), "schedule")
	switch violated := s.promises(verdict.Violated); {
	case len(s.Lines) == 0:
		return "No schedule was played."
	case violated == 1:
		return fmt.Sprintf("A promise was violated, in %s of %s.", number(s.Plays[verdict.Violated]), all)
	case violated > 1:
		return fmt.Sprintf("%d promises were violated, in %s of %s.", violated, number(s.Plays[verdict.Violated]), all)
	case s.Status == verdict.Undecided:
		return fmt.Sprintf("No violation was found, but %s of %s could not be decided.", number(s.Plays[verdict.Undecided]), all)
	case s.promises(verdict.Unchecked) > 0:
		return fmt.Sprintf("Every promise that was checked held through %s.", all)
	}
	return fmt.Sprintf("Every promise held through %s.", all)
}

func (s *summary) promises(with verdict.Status) (n int) {
	for _, v := range s.Verdicts {
		if v.Status == with {
			n++
		}
	}
	return n
}

// fact is a line about the whole run.
type fact struct{ Name, Value string }

// Facts returns what the text and the page both say below the promises.
func (s *summary) Facts() []fact {
	facts := []fact{
		{"Schedules", fmt.Sprintf("%s held, %s violated, %s undecided",
			number(s.Plays[verdict.Held]), number(s.Plays[verdict.Violated]), number(s.Plays[verdict.Undecided]))},
		{"Faults", fmt.Sprintf("%s played, %s with an effect that was seen", number(s.Played), number(s.Seen))},
		{"Operations", number(s.Ops)},
	}
	if seen := lists.Filter(s.Faults, func(f faultCount) bool { return f.Seen > 0 }); len(seen) > 0 {
		facts = append(facts, fact{"Seen", strings.Join(lists.Map(seen, func(f faultCount) string { return f.Name }), ", ")})
	}
	if s.Ops > 0 {
		facts = append(facts, fact{"No service", s.withoutService()})
	}
	if s.CPU > 0 {
		facts = append(facts, fact{"CPU time", fmt.Sprintf("%s, which is %s schedules for each core and hour", span(s.CPU),
			number(int(float64(len(s.Lines))/s.CPU.Hours())))})
	}
	for _, mode := range lists.SortedKeys(s.Networks) {
		facts = append(facts, fact{"Network", mode + s.share(s.Networks[mode])})
	}
	for _, what := range lists.SortedKeys(s.LeftOut) {
		facts = append(facts, fact{"Left out", what + s.share(s.LeftOut[what])})
	}
	if len(s.Run.Options) > 0 {
		facts = append(facts, fact{"With", strings.Join(s.Run.Options, ", ")})
	}
	if s.Run.Interrupted {
		facts = append(facts, fact{"Interrupted", "only the schedules that had ended are counted"})
	}
	return facts
}

func (s *summary) withoutService() string {
	gap, unexcused := s.Longest.Gap, s.Unexcused.Unexcused
	if gap.Length() == 0 {
		return "never for as long as " + span(leastGap)
	}
	text := fmt.Sprintf("%s at most (%s, seed %d)", span(gap.Length()), gap.Series, s.Longest.Seed)
	if unexcused.Length() > 0 {
		text += fmt.Sprintf("; %s while service was promised (%s, seed %d)", span(unexcused.Length()), unexcused.Series, s.Unexcused.Seed)
	}
	return text
}

// share says to how many plays something applies, unless it applies to all.
func (s *summary) share(plays int) string {
	if plays == len(s.Lines) {
		return ""
	}
	return " (in " + plural(plays, "schedule") + ")"
}

// number groups the digits of a count: 12,345.
func number(n int) string {
	if n < 1000 {
		return strconv.Itoa(n)
	}
	return fmt.Sprintf("%s,%03d", number(n/1000), n%1000)
}

func plural(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return number(n) + " " + noun
}

// span rounds a duration for reading: 0.4 ms, 35 ms, 2.5 s, 130 s.
func span(d time.Duration) string {
	value, unit := d.Seconds(), " s"
	if 0 < d && d < time.Second {
		value, unit = value*1000, " ms"
	}
	if value >= 100 || value >= 10 && unit == " ms" {
		return fmt.Sprintf("%.0f%s", value, unit)
	}
	return strings.TrimSuffix(fmt.Sprintf("%.1f", value), ".0") + unit
}

// shorten returns a text as one line of at most so many characters.
func shorten(text string, most int) string {
	letters := []rune(strings.Join(strings.Fields(text), " "))
	if len(letters) > most {
		return string(letters[:most-3]) + "..."
	}
	return string(letters)
}
