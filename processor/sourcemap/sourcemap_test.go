package sourcemap

import (
	"encoding/base64"
	"fmt"
	"testing"

	"github.com/watershed-db/watershed/internal/strict"
)

func TestAnErrorAdvisesInTheAuthorsLanguage(t *testing.T) {
	err := fmt.Errorf("format: x.csv: %w", fmt.Errorf("declare %w, or %w", strict.Setting(`csv: {thousands: "'"}`), strict.Setting("format: json")))
	if got := new(Map).Explain(err); got != "format: x.csv: declare csv.thousands = '''', or format = 'json'" {
		t.Error(got)
	}
	if got := (*Map)(nil).Explain(err); got != err.Error() {
		t.Error(got)
	}
}

// A map comes from outside, and replicas read it while they apply a job.
func FuzzAnyMapKeepsTheFileAndItsErrors(f *testing.F) {
	f.Add(`{"marks":[{"at":[1,1],"from":[2,3],"path":"stages.a.sources[0].where","spans":[{"at":-1}]}]}`, "stages")
	f.Add(`{"pipe":true,"marks":[{"at":[9,9],"path":"emit.sinks["},{"path":"from"}]}`, "emit.sinks[")
	f.Add(`{"marks":[]}`, "")
	f.Fuzz(func(t *testing.T, encoded, path string) {
		const translation = "name: a\n"
		file := fmt.Appendf(nil, "%s%s%s\n", translation, head([]byte(translation)), base64.StdEncoding.EncodeToString([]byte(encoded)))
		if got := Strip(file); string(got) != translation {
			t.Errorf("the file is %q", got)
		}
		m := Of(file)
		for code := range strict.NoBreakSpace {
			if got := m.Errors(strict.ErrorList{{Line: 1, Column: 1, What: m.Name(path), Code: code, Path: path}}); len(got) != 1 {
				t.Errorf("the errors are %v", got)
			}
		}
	})
}
