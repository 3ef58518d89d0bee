package phrases

import (
	"bytes"
	"errors"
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
