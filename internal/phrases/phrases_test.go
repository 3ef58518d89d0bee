package phrases

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

type debug bool

func (d debug) IsDebug() bool { return bool(d) }

func TestOnlyADebugLogQuotesAnError(t *testing.T) {
	err := errors.New("card 4111 is blocked (SQLSTATE P0001)")
	if got := ForLog(debug(false), err); got != "SQLSTATE P0001 ("+logNote+")" {
		t.Errorf("the log gets %q", got)
	}
	if got := ForLog(debug(true), err); got != err.Error() {
		t.Errorf("a debug log gets %q", got)
	}
}

func TestOnlyADebugLogQuotesAPanic(t *testing.T) {
	const stack = "goroutine 7 [running]:\nrows.(*walk).make(0xc000012345, {0x100f, 0x4})\n\t/src/rows.go:12 +0x1d\n"
	outOfRange := func(index int) (recovered any) {
		defer func() { recovered = recover() }()
		return []int{}[index]
	}
	for _, recovered := range []any{errors.New("card 4111"), outOfRange(4111)} {
		got := fmt.Sprint(OfPanic(debug(false), recovered, []byte(stack)))
		if strings.Contains(got, "4111") || strings.Contains(got, "0x100f") || !strings.Contains(got, "rows.(*walk).make(...)\n\t/src/rows.go:12") {
			t.Errorf("the log gets %s", got)
		}
		if got := fmt.Sprint(OfPanic(debug(true), recovered, []byte(stack))); !strings.Contains(got, "4111") {
			t.Errorf("a debug log gets %s", got)
		}
	}
}

func TestErrorsStillSayTheKnownPhrases(t *testing.T) {
	var missing []string
	for _, pattern := range ownPhrases {
		beginning, _ := regexp.MustCompile(pattern).LiteralPrefix()
		missing = append(missing, beginning)
	}
	for _, folder := range []string{"log", "processor", "region"} {
		err := filepath.WalkDir(filepath.Join("../..", folder), func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			code, err := os.ReadFile(path)
			missing = slices.DeleteFunc(missing, func(phrase string) bool { return bytes.Contains(code, []byte(phrase)) })
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if len(missing) > 0 {
		t.Errorf("no error says %q any more", missing)
	}
}
