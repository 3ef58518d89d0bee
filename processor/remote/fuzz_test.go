package remote

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/processor/sheet"
	processorv1 "github.com/watershed-db/watershed/proto/watershed/processor/v1"
)

// FuzzAnswer reads what a processor may send. It is decoded as the library decodes it. An answer is refused,
// or every record's part of it can be read.
func FuzzAnswer(f *testing.F) {
	for _, r := range []*processorv1.MapResponse{
		{Count: 2, Gives: []*processorv1.Column{{Ints: []int64{1, 2}}, {Texts: []string{"a", "b"}, Nulls: []uint32{1}}}},
		{Count: 2, Rows: []uint32{0, 2}, Gives: []*processorv1.Column{{Ints: []int64{1, 2}}, {Texts: []string{"a", "b"}}},
			Refusals: []*processorv1.Refusal{{Record: 0, Reason: "no"}}},
	} {
		b, err := proto.Marshal(r)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	f.Add([]byte("\x12\x03\x0a\x01\xff"))               // a text that is not UTF-8
	f.Add([]byte("\x12\x03\x0a\x02a"))                  // a text that is cut short
	f.Add([]byte("\x12\x08\x0a\x01a\x30\x00\x0a\x01b")) // texts before and after a null
	gives := []sheet.Field{{Name: "n", Type: sheet.Int}, {Name: "said", Type: sheet.Text}}
	f.Fuzz(func(t *testing.T, b []byte) {
		var r, want processorv1.MapResponse
		err, wantErr := decodeResponse(b, &r), proto.Unmarshal(b, &want)
		if (err == nil) != (wantErr == nil) || err == nil && !proto.Equal(&r, &want) {
			t.Fatalf("decoded %v, %v; the library gives %v, %v", &r, err, &want, wantErr)
		}
		if err != nil {
			return
		}
		a, err := checkResponse(&r, gives, 2)
		if err != nil {
			return
		}
		rows := 0
		for i := range 2 {
			if from, to := a.Rows(i); from != rows || to < from {
				t.Fatalf("record %d has the rows %d to %d after %d", i, from, to, rows)
			} else {
				rows = to
			}
			a.Hash(i, nil)
			a.Show(i)
		}
	})
}
