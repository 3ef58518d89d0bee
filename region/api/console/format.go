package console

import (
	"fmt"
	"html/template"
	"math"
	"net/url"
	"reflect"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/watershed-db/watershed/processor/jobview"
)

// functions are those of all templates. Those for numbers take any numeric type.
var functions = template.FuncMap{
	"asset": assetPath, "link": link, "pathEscape": url.PathEscape, "join": strings.Join, "split": strings.Split, "sentence": sentence,
	"badge": func(level, text string) badge { return badge{level, text} },
	"count": count, "plural": plural, "rate": rate, "size": size, "span": span, "ago": ago, "utc": utc,
	"shortened": shortened, "shortName": shortName, "epoch": epoch, "subjectPath": subjectPath,
	"cores": jobview.Cores, "percent": jobview.Percent, "isHigh": func(share float64) bool { return share >= highBackpressure },
}

// The levels, as the API names them, are also the names of icons and classes. The console adds busy, for a change under way.
const (
	fine     = "fine"
	unknown  = "unknown"
	warning  = "warning"
	critical = "critical"
	busy     = "busy"
)

// badge is a state in words, with the icon and colour of its level.
type badge struct{ Level, Text string }

// link returns a path with a query of pairs of name and value. Empty values are left out.
func link(path string, pairs ...any) string {
	query := url.Values{}
	for i := 0; i+1 < len(pairs); i += 2 {
		if value := fmt.Sprint(pairs[i+1]); value != "" {
			query.Add(fmt.Sprint(pairs[i]), value)
		}
	}
	return strings.TrimSuffix(path+"?"+query.Encode(), "?")
}

func number(n any) float64 {
	return reflect.Indirect(reflect.ValueOf(n)).Convert(reflect.TypeFor[float64]()).Float()
}

// count writes an integer, or one that n points to, with commas: 12,345.
func count(n any) string {
	digits := fmt.Sprint(reflect.Indirect(reflect.ValueOf(n)))
	for i := len(digits) - 3; i > 0 && digits[i-1] != '-'; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}

// plural writes an integer with a noun whose plural ends in s: 1 shard, 2 shards.
func plural(n any, noun string) string {
	if number(n) != 1 {
		noun += "s"
	}
	return count(n) + " " + noun
}

// rate writes a number with about three digits: 0.4, 12, 12.3k, 1.2M.
func rate(n any) string { return scaled(number(n), 1000, "", "k", "M", "G") }

// size writes a number of bytes: 12.3 MiB.
func size(bytes any) string { return scaled(number(bytes), 1024, " B", " KiB", " MiB", " GiB", " TiB") }

func scaled(x, step float64, units ...string) string {
	for ; len(units) > 1 && math.Round(x) >= step; units = units[1:] {
		x /= step
	}
	if x >= 100 {
		x = math.Round(x)
	}
	return strconv.FormatFloat(math.Round(x*10)/10, 'f', -1, 64) + units[0]
}

// span writes milliseconds in the largest unit that fits: 80 ms, 1.5 s, 12 min, 3 h, 40 days.
func span(ms any) string {
	switch d := time.Duration(min(number(ms), 1e12)) * time.Millisecond; {
	case d < time.Second:
		return fmt.Sprintf("%d ms", d.Milliseconds())
	case d < 10*time.Second:
		return rate(d.Seconds()) + " s"
	case d < 2*time.Minute:
		return fmt.Sprintf("%d s", d/time.Second)
	case d < 2*time.Hour:
		return fmt.Sprintf("%d min", d/time.Minute)
	case d < 48*time.Hour:
		return fmt.Sprintf("%d h", d/time.Hour)
	default:
		return count(int64(d/(24*time.Hour))) + " days"
	}
}

// ago writes a Unix time in milliseconds by its distance from now: 3 min ago, in 40 days.
func ago(ms int64) string {
	switch seconds := (time.Now().UnixMilli() - ms) / 1000; {
	case seconds < -1:
		return "in " + span(-seconds*1000)
	case seconds <= 1:
		return "just now"
	default:
		return span(seconds*1000) + " ago"
	}
}

// utc writes a Unix time in milliseconds.
func utc(ms int64) string { return time.UnixMilli(ms).UTC().Format("2006-01-02 15:04:05 UTC") }

// shortName is shortened for a name such as shop.public.orders. It drops the first parts, which many names share, or else the middle.
func shortName(name string, most int) string {
	for rest, ok := name, utf8.RuneCountInString(name) > most; ok; {
		if _, rest, ok = strings.Cut(rest, "."); ok && utf8.RuneCountInString(rest) < most {
			return "…" + rest
		}
	}
	runes := []rune(name)
	if len(runes) <= most {
		return name
	}
	return string(runes[:most/2]) + "…" + string(runes[len(runes)-(most-most/2-1):])
}

// shortened returns at most the given number of a text's characters, and marks a cut.
func shortened(text string, most int) string {
	if utf8.RuneCountInString(text) <= most {
		return text
	}
	return fmt.Sprintf("%.*s…", most-1, text)
}

// visible replaces a character that would hide, or reorder the text around it. Whole pages pass through it.
func visible(r rune) rune {
	switch {
	case ' ' <= r && r <= '~', r == '\n', r == '\r', r == '\t':
		return r
	case r < ' ':
		return '␀' + r
	case unicode.IsControl(r), unicode.Is(unicode.Bidi_Control, r):
		return unicode.ReplacementChar
	}
	return r
}
