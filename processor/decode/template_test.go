package decode

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// templated are records to learn from. Each @ stands for a value.
var templated = []string{
	`{"a":@,"b":@,"user":@}`,
	` { "b" : @ , "user" : {"id": @, "home": {"city":@,"zip":@}, "none": {}}, "x y":@ }` + "\r\n",
	`{"a name that is longer than the text of one piece, and than that of two pieces":@,"\u0061":@,"é":@}`,
	`{"b":{"a":@,"c":{"d":@}},"a":@}`,
}

// someValue returns a value, or something near one.
func someValue(r *rand.Rand) string {
	run := func(of string, most int) string {
		b := make([]byte, r.IntN(most+1))
		for i := range b {
			b[i] = of[r.IntN(len(of))]
		}
		return string(b)
	}
	pick := func(all ...string) string { return all[r.IntN(len(all))] }
	const digits = "0123456789"
	switch r.IntN(8) {
	case 0, 1:
		return pick("", "-") + run(digits, 18)
	case 2, 3:
		most := []int{3, 9, 20, 34}[r.IntN(4)]
		return pick("", "-") + run(digits, most) + "." + run(digits, most) + pick("", "", "", "", "e3", "E-400", "e999", "e", ".1", "/", ":")
	case 4, 5:
		return `"` + run("abc 019,:{}~\x7f", 70) + pick("", "", "", "", "é", `\n`, `\"`, `\`, "\x1f", "\xff", `\ud800`) + run("xyz", 3) + `"`
	}
	return pick("true", "false", "null", "0", "-0", "-0.0", "fals", "falsy", "nul", "[]", `[1,{"a":2}]`, `{"id":7,"home":{"city":"x"}}`, `{"id":1,"id":2}`, " 1", "--1", "+1", `""`)
}

func fill(template string, value func() string) []byte {
	parts := strings.Split(template, "@")
	b := []byte(parts[0])
	for _, p := range parts[1:] {
		b = append(append(b, value()...), p...)
	}
	return b
}

// taught returns a decoder that has decoded a record.
func taught(t testing.TB, first []byte, wanted ...string) *JSON {
	d := newJSON(t, wanted...)
	_ = d.Decode(first, NewRow(len(wanted))) // of an invalid record it learns nothing
	return d
}

// agree fails unless d makes of a record what the scanner alone does, and reports whether the record fitted the template.
func agree(t testing.TB, d, scanner *JSON, in []byte) (fitted bool) {
	got, want := NewRow(d.width), NewRow(d.width)
	d.template.credit = maxCredit - 1
	err, wantErr := d.Decode(in, got), scanner.scan(in, want)
	if fmt.Sprint(err) != fmt.Sprint(wantErr) || err == nil && (!slices.Equal(got.Values, want.Values) || !slices.Equal(got.States, want.States)) {
		t.Fatalf("%q: %v, %v; the scanner: %v, %v", in, got, err, want, wantErr)
	}
	return d.template.credit == maxCredit
}

func needsVectors(t testing.TB) {
	if !hasVectors {
		t.Skip("this processor has no vector routines")
	}
}

// Other values, a changed byte, an early end, and whatever lies behind the record.
func TestTemplatesAgreeWithTheScanner(t *testing.T) {
	needsVectors(t)
	r := rand.New(rand.NewPCG(1, 2))
	for _, wanted := range [][]string{wantedJSON, {"a", "user.id", "user.home.city", "b.c.d"}, {"other"}} {
		for _, template := range templated {
			d, scanner, fitted := taught(t, fill(template, func() string { return "1" }), wanted...), newJSON(t, wanted...), 0
			for range 10_000 {
				in := fill(template, func() string {
					if r.IntN(2) == 0 {
						return "7"
					}
					return someValue(r)
				})
				switch r.IntN(8) {
				case 0:
					in[r.IntN(len(in))] = byte(r.IntN(256))
				case 1:
					in = in[:r.IntN(len(in))]
				case 2:
					in = append(in, " }x"[r.IntN(3)])
				}
				if agree(t, d, scanner, in) {
					fitted++
				}
			}
			if fitted < 1000 {
				t.Errorf("%s: only %d records fitted", template, fitted)
			}
		}
	}
}

func FuzzTemplate(f *testing.F) {
	r := rand.New(rand.NewPCG(3, 4))
	for _, template := range templated {
		f.Add(fill(template, func() string { return "1" }), fill(template, func() string { return someValue(r) }))
	}
	f.Fuzz(func(t *testing.T, first, in []byte) {
		for _, wanted := range [][]string{wantedJSON, {"a", "user.id"}} {
			d, scanner := taught(t, first, wanted...), newJSON(t, wanted...)
			agree(t, d, scanner, in)
			agree(t, d, scanner, first)
		}
	})
}

// Where every record has another shape, few are compared in vain; where one shape comes back, it is learned.
func TestTemplatesPauseWhileShapesVaryAndLearnOneThatStays(t *testing.T) {
	needsVectors(t)
	d, row, tried := newJSON(t, "a"), NewRow(1), 0
	const records = 20_000
	for i := range records {
		if len(d.template.pieces) > 0 {
			tried++
		}
		if err := d.Decode(fmt.Appendf(nil, `{"a":1,"n%d":2}`, i), row); err != nil {
			t.Fatal(err)
		}
	}
	if tried > records/100 {
		t.Errorf("%d of %d records were compared with a template", tried, records)
	}
	for range maxPause + maxCredit {
		if err := d.Decode([]byte(`{"a":1}`), row); err != nil {
			t.Fatal(err)
		}
	}
	if d.template.credit != maxCredit {
		t.Error("the shape that stays was not learned")
	}
}

// BenchmarkShapes decodes records with templates and by the scanner alone, on good days and bad ones.
func BenchmarkShapes(b *testing.B) {
	r := rand.New(rand.NewPCG(1, 2))
	ride := func(text, last string) []byte {
		return fmt.Appendf(nil, `{"ts":%d,"rider":"%s%d","cell":"%s%d","city":"%s","lat":%.6f,"fare":%.2f,%s}`,
			1767225598462+r.IntN(1000), text, r.IntN(1e6), text, r.IntN(1e4), text, r.Float64()*90, r.Float64()*120, last)
	}
	large := `"note":"` + strings.Repeat("a line of a long text, ", 45_000)
	for _, c := range []struct {
		name   string
		record func(i int) []byte
	}{
		{"one shape", func(int) []byte { return ride("c-", `"note":"a"`) }},
		{"beyond ASCII", func(int) []byte { return ride("Köln", `"note":"ä"`) }},
		{"each another", func(i int) []byte { return ride("c-", fmt.Sprintf(`"n%d":1`, i)) }},
		{"one of two", func(int) []byte { return ride("c-", fmt.Sprintf(`"n%d":1`, r.IntN(2))) }},
		{"one of two beyond ASCII", func(int) []byte { return ride("Köln", fmt.Sprintf(`"n%d":[1,2,3,4]`, r.IntN(2))) }},
		{"1 MB among them", func(i int) []byte {
			return ride("c-", map[int]string{0: large + `",`, 2000: large + `\n",`}[i]+`"last":1`)
		}},
	} {
		records := make([][]byte, 4096)
		for i := range records {
			records[i] = c.record(i)
		}
		for name, decode := range map[string]func(*JSON, []byte, *Row) error{"templates": (*JSON).Decode, "scanner": (*JSON).scan} {
			b.Run(c.name+"/"+name, func(b *testing.B) {
				d, row := newJSON(b, "ts", "cell", "fare"), NewRow(3)
				for i := 0; b.Loop(); i++ {
					if err := decode(d, records[i%len(records)], row); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}
