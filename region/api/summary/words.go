package summary

import (
	"fmt"
	"strings"
	"time"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// maxText bounds the bytes of a sentence, or of an error that a report quotes.
const maxText = 400

// Clip returns the beginning of a text as valid UTF-8, without which a message can't be sent.
func Clip(text string) string { return clipTo(text, maxText) }

func clipTo(text string, most int) string {
	if len(text) > most {
		return strings.ToValidUTF8(text[:most], "") + "…"
	}
	return strings.ToValidUTF8(text, "?")
}

func sentence(format string, args ...any) string {
	return Clip(strings.TrimSuffix(fmt.Sprintf(format, args...), ".") + ".")
}

// because returns a reason as the end of a sentence, or "" if there is none.
func because(reason string) string {
	if reason == "" {
		return ""
	}
	return ": " + reason
}

// Shards names sorted shards: each of a few, or only how many.
func Shards(list []uint32) string {
	const few = 4
	switch {
	case len(list) == 1:
		return fmt.Sprint("shard ", list[0])
	case len(list) > few:
		return fmt.Sprint(len(list), " shards")
	}
	return "shards " + and(strings.Fields(strings.Trim(fmt.Sprint(list), "[]")))
}

// WithShards sets the shards of a subject, and returns it.
func WithShards(about *watershedv1.Subject, sorted []uint32) *watershedv1.Subject {
	about.Shards, about.ShardCount = first(sorted, Worst), uint32(len(sorted))
	return about
}

// and joins words as a sentence does.
func and(words []string) string {
	if len(words) < 2 {
		return strings.Join(words, "")
	}
	return strings.Join(words[:len(words)-1], ", ") + " and " + words[len(words)-1]
}

// count returns a number with its noun.
func count[N int | int64 | uint32 | uint64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// span returns a length of time, as roughly as people say it.
func span(ms int64) string {
	const second, minute, hour, day = 1000, 60_000, 3600_000, 24 * 3600_000
	switch {
	case ms < 10*second:
		return fmt.Sprintf("%.1f s", float64(max(ms, 0))/second)
	case ms < 2*minute:
		return fmt.Sprint(ms/second, " s")
	case ms < 2*hour:
		return fmt.Sprint(ms/minute, " min")
	case ms < 2*day:
		return fmt.Sprint(ms/hour, " h")
	}
	return fmt.Sprint(ms/day, " days")
}

func instant(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339) }

func mebibytes(bytes uint64) string { return fmt.Sprint(bytes>>20, " MiB") }
