package checkpoint

import (
	"fmt"
	"strings"
	"testing"
)

func TestAManifestOfVeryManyFilesIsRead(t *testing.T) {
	m, sum := &Manifest{Version: FormatVersion, Number: 1, Shards: 1}, sumOf(nil)
	for i := range 1<<16 + 1 {
		m.Files = append(m.Files, File{Name: fmt.Sprintf("%06d.sst", i), SHA256: sum})
	}
	if _, err := decodeManifest(encode(m)); err != nil {
		t.Fatal(err)
	}
}

func TestAManifestThatWouldNotBeReadIsNotWritten(t *testing.T) {
	for want, size := range map[string]int{"invalid file name": maxName + 1, "the limit is": maxManifest} {
		m := &Manifest{Version: FormatVersion, Number: 1, Shards: 1, Files: []File{{Name: strings.Repeat("n", size), SHA256: sumOf(nil)}}}
		if _, err := encodeManifest(m); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("with a name of %d bytes: %v, want %q", size, err, want)
		}
	}
}
