package console

import (
	"math"
	"os/exec"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/watershed-db/watershed/internal/leftout"
)

func TestNumbersAndTimesAreShort(t *testing.T) {
	for _, c := range [][2]string{
		{count(0), "0"}, {count(uint64(1234567)), "1,234,567"}, {count(-123456), "-123,456"}, {plural(uint32(1), "shard"), "1 shard"},
		{rate(0.44), "0.4"}, {rate(999.6), "1k"}, {rate(12345), "12.3k"}, {size(1023), "1023 B"}, {size(412 << 30), "412 GiB"},
		{span(80), "80 ms"}, {span(1540), "1.5 s"}, {span(119_000), "119 s"}, {span(int64(math.MaxInt64)), "11,574 days"},
		{ago(before(210 * time.Minute)), "3 h ago"}, {ago(before(-210 * time.Minute)), "in 3 h"}, {shortened("éèêë", 3), "éè…"},
	} {
		if c[0] != c[1] {
			t.Errorf("got %q, want %q", c[0], c[1])
		}
	}
}

func TestASparklineHasGapsWhereValuesAreNotKnown(t *testing.T) {
	got := newSparkline("", []float32{0, 10, -1, float32(math.NaN()), 5}, 1).Line
	if want := "M0.0 26.0 30.0 2.0 h0M120.0 14.0 h0"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func FuzzAShellReadsAQuotedWordAsItWas(f *testing.F) {
	bash, err := exec.LookPath("bash")
	if err != nil {
		leftout.Skip(f, "the console's commands in a shell", err)
	}
	for _, word := range []string{"", "us-east/rides/3", "two words", "it's", `a"b\`, "$HOME", "~", "*", "{a,b}", "a#b !c", "line\nbreak's \\ 7", "\x1b7\u202e\xff", "é"} {
		f.Add(word)
	}
	f.Fuzz(func(t *testing.T, word string) {
		if strings.Contains(word, "\x00") {
			t.Skip("no argument can hold it")
		}
		quoted := shellWord(word)
		// Restricted and without a PATH, the shell starts no program even if the quoting is wrong.
		shell := exec.Command(bash, "--restricted", "-c", `printf '[%s]' `+quoted+" end")
		shell.Env, shell.Dir = []string{"PATH=/dev/null", "HOME=/home"}, t.TempDir()
		got, err := shell.Output()
		if string(got) != "["+word+"][end]" || strings.ContainsFunc(quoted, unicode.IsControl) {
			t.Errorf("%q as %s is read as %q (%v)", word, quoted, got, err)
		}
	})
}

func TestAShortNameKeepsItsLastParts(t *testing.T) {
	for name, want := range map[string]string{
		"shop.public.orders": "shop.public.orders", "shop.public.order_lines": "…order_lines", "shop.public.payments": "…public.payments",
		"a.one_very_long_table_name": "a.one_ver…ble_name", "payments_of_customers_v1": "payments_…omers_v1",
	} {
		if got := shortName(name, 18); got != want {
			t.Errorf("%s: %s", name, got)
		}
	}
}
