package httpapi

import (
	"bytes"
	"compress/gzip"
	"io"
	"testing"
)

func TestACompressedBodyIsUnpackedOnlyUpToTheLimit(t *testing.T) {
	var g boundedGzip
	for _, size := range []int64{2 * maxBody, maxBody, 0} {
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		w.Write(make([]byte, size))
		w.Close()
		if err := g.Reset(&packed); err != nil {
			t.Fatal(err)
		}
		if n, err := io.Copy(io.Discard, &g); n != min(size, maxBody) || (err != nil) != (size > maxBody) {
			t.Errorf("of %d bytes, %d were read: %v", size, n, err)
		}
	}
}
