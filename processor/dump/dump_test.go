package dump

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/avro"
	"github.com/twmb/avro/ocf"

	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/log"
)

// containerOf returns the file that the library writes of three texts, in two blocks.
func containerOf(t testing.TB, options ...ocf.WriterOpt) string {
	t.Helper()
	var b bytes.Buffer
	w, err := ocf.NewWriter(&b, avro.MustParse(`"string"`), append(options, ocf.WithBlockCount(2))...)
	if err == nil {
		err = errors.Join(w.Encode("a"), w.Encode(""), w.Encode("bc"), w.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func all(r *Reader) (out string) {
	for records := make([]log.Record, 2); ; {
		n, err := r.Read(records)
		for _, rec := range records[:n] {
			if out += fmt.Sprintf("%x,", rec.Value); rec.Value == nil {
				out += "null,"
			}
		}
		if errors.Is(err, io.EOF) {
			return out
		}
		if err != nil {
			return out + err.Error()
		}
	}
}

func TestContainersAndLengthPrefixedFilesAreReadUpToAnyDamage(t *testing.T) {
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	if _, err := io.WriteString(z, "\x01a"); errors.Join(err, z.Close()) != nil {
		t.Fatal(err)
	}
	plain := containerOf(t)
	const texts = "0261,00,046263,"
	for content, want := range map[string]string{
		plain: texts, containerOf(t, ocf.WithCodec(ocf.SnappyCodec())): texts, containerOf(t, ocf.WithCodec(ocf.DeflateCodec(5))): texts,
		containerOf(t, ocf.WithCodec(ocf.MustZstdCodec(nil, nil))): texts,
		plain[:len(plain)-3]:                "0261,00,read f: record 3: the file ends within a record",
		plain[:len(plain)-2] + "no":         "0261,00,read f: record 3: corrupt Avro file: a block",
		"\x01a\x00\x02bc":                   "61,,6263,",
		packed.String():                     "61,",
		"\x00\x00\x00\x01a\xff\xff\xff\xff": "61,,null,",
		"\x01a\x05bc":                       "61,read f: record 2: the file ends within a record",
		"\xff\xff\xff\x7f":                  "read f: record 1: a length prefix in the file claims 268435455 bytes",
	} {
		name := filepath.Join(t.TempDir(), "f")
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		r, err := Open(name, schema.Avro, nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.ReplaceAll(all(r), name, "f"); !strings.HasPrefix(got, want) || strings.HasSuffix(want, ",") && got != want {
			t.Errorf("%q: got %s, want %s", content, got, want)
		}
		if err := r.Close(); err != nil {
			t.Error(err)
		}
	}
}

// FuzzContainer: no bytes make the reader panic, or continue without end.
func FuzzContainer(f *testing.F) {
	f.Add(containerOf(f))
	f.Add(containerOf(f, ocf.WithCodec(ocf.SnappyCodec())))
	f.Fuzz(func(_ *testing.T, content string) {
		if r := new(Reader); r.openContainer(bufio.NewReader(strings.NewReader(content))) == nil {
			all(r)
		}
	})
}
