package sqlshell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/sql"
)

func TestAScriptIsCutAtSemicolonsOutsideOfQuotesAndComments(t *testing.T) {
	for script, want := range map[string]string{
		"": "",
		"-- only; this\n /* and; /* this; */ */;": "",
		"a; b;\n\n  c\n d":                        "1:1 a;|1:4 b;|3:3 c d|",
		"\ufeffa\r\n;\r\n":                        "1:1 a ;|",
		"a ';' \";\" `;` 'it''s;' -- ;\n;b":       "1:1 a ';' \";\" `;` 'it''s;' ;|2:2 b|",
		`a E'\';' like'\';b`:                      `1:1 a E'\';' like'\';|1:18 b|`,
		"a 'never; closed":                        "1:1 a 'never; closed\n|",
		"/* never; closed":                        "1:1 /* never; closed\n|",
		"\\dt\nHELP;\na; \\d b\n":                 `1:1 \dt|2:1 \?|3:1 a;|3:4 \d b|`,
		"a\nhelp\n;":                              "1:1 a help ;|",
		"a '\n\\q\n';":                            "1:1 a '\n\\q\n';|",
	} {
		r, got := newScript(strings.NewReader(script)), ""
		s, err := r.next(t.Context())
		for ; err == nil; s, err = r.next(t.Context()) {
			got += fmt.Sprintf("%d:%d %s|", s.Line, s.Column, oneLine(s.Text))
		}
		if got != want || !errors.Is(err, io.EOF) {
			t.Errorf("%q gives %q, %v; want %q", script, got, err, want)
		}
	}
}

func TestAScriptThatNeverEndsIsGivenUp(t *testing.T) {
	if _, err := newScript(strings.NewReader(strings.Repeat(strings.Repeat("a", 9999)+"\n", 110))).next(t.Context()); err == nil {
		t.Error("a statement of more than 1 MiB is read")
	}
	silent, w := io.Pipe()
	defer w.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := newScript(silent).next(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("an interrupted read: %v", err)
	}
}

func TestAPlaceIsShownWithACaret(t *testing.T) {
	s := statement{"SELECT ä,\n\tü, x", 3, 5}
	if got := s.show(sql.Pos{Line: 2, Column: 5}); got != "   ü, x\n      ^\n" {
		t.Errorf("shown as\n%s", got)
	}
	if got := fmt.Sprint(s.place(sql.Pos{Line: 1, Column: 8}), s.place(sql.Pos{Line: 2, Column: 5})); got != "{3 12 0 } {4 5 0 }" {
		t.Errorf("placed at %s", got)
	}
}

func TestCtrlCEndsTheLineAndNotTheInput(t *testing.T) {
	k := &keys{in: strings.NewReader("a\tb\x03c")}
	if got, _ := io.ReadAll(k); string(got) != "a b\x05^C\rc" || !k.interrupted {
		t.Errorf("the editor gets %q", got)
	}
}

func TestTheHistoryLastsIsBoundedAndIsItsOwnersAlone(t *testing.T) {
	name := filepath.Join(t.TempDir(), "history")
	if err := os.WriteFile(name, []byte(strings.Repeat("old;\n", 2*maxHistory)), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{"a;", "b;", "b;", "'two\nlines';"} {
		h, err := openHistory(name)
		if err != nil {
			t.Fatal(err)
		}
		h.remember(line)
		if err := h.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if text, _ := os.ReadFile(name); string(text) != strings.Repeat("old;\n", maxHistory)+"a;\nb;\n" {
		t.Errorf("the file has %d bytes", len(text))
	}
	if info, err := os.Stat(name); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the file is %v, %v", info, err)
	}
}
