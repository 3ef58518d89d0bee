package mysql

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"time"

	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/emit/internal/stored"
)

var timeLayouts = []string{time.RFC3339, time.DateTime, time.DateOnly, "2006-01-02T15:04:05", "2006-01-02 15:04"}

// instant converts a text for a column of dates or times, in UTC.
func (c *column) instant(text string) (string, bool) {
	for _, layout := range timeLayouts {
		given, err := time.Parse(layout, text)
		if err != nil {
			continue
		}
		given = given.UTC()
		if c.dataType == "timestamp" && c.declared.Kind == sqltype.Timestamp {
			given = stored.InstantOf(given, cmp.Or(c.zone, time.UTC))
		}
		fraction := time.Duration(given.Nanosecond())
		at, printed := given.Add(c.rounded(fraction)-fraction), "2006-01-02 15:04:05.999999"
		if c.dataType == "date" {
			at, printed = at.Truncate(24*time.Hour), time.DateOnly
		}
		inRange := at.Year() >= 1 && at.Year() <= 9999 && (c.dataType != "timestamp" || (at.Unix() >= 1 && at.Unix() <= math.MaxInt32))
		return at.Format(printed), inRange && (!c.inKey || at.Equal(given))
	}
	return "", false
}

// rounded returns a length of time, which is not negative, with the column's places.
func (f *field) rounded(d time.Duration) time.Duration {
	unit := time.Duration(math.Pow10(9 - max(f.scale, 0)))
	if f.cutsTimes {
		return d.Truncate(unit)
	}
	return d.Round(unit)
}

var clockText = regexp.MustCompile(`^(-?)(\d{1,3}):([0-5]\d):([0-5]\d(?:\.\d{1,9})?)$`)

// maxClock bounds a TIME, in both directions.
const maxClock = 839*time.Hour - time.Second

// clock converts a text for a TIME.
func (c *column) clock(text string) (string, bool) {
	m := clockText.FindStringSubmatch(text)
	if m == nil {
		return "", false
	}
	given, _ := time.ParseDuration(m[2] + "h" + m[3] + "m" + m[4] + "s") // it has matched
	d, sign := c.rounded(given), m[1]
	if d == 0 {
		sign = ""
	}
	printed := fmt.Sprintf("%s%02d:%s", sign, d/time.Hour, time.Time{}.Add(d).Format("04:05.999999"))
	return printed, d <= maxClock && (!c.inKey || d == given)
}
