package repair

import (
	"fmt"
	"testing"
)

func TestAnIndexFindsExactlyItsNamesInAnyOrder(t *testing.T) {
	const count = 10_000 // several blocks
	name := func(i int) Name { return Name{End: int64(i % 7), Key: fmt.Append(nil, "key ", i)} }
	versions := NewSorter(t.TempDir(), ByWindow, nil)
	defer versions.Close()
	for i := 1; i < count; i += 2 {
		if err := versions.Add(&Entry{Name: name(i), Kind: Version, Sum: uint64(i)}); err != nil {
			t.Fatal(err)
		}
	}
	index, err := NewIndex(t.TempDir(), versions)
	if err != nil {
		t.Fatal(err)
	}
	defer index.Close()
	for i := range count {
		found, err := index.Find(name(i), Version)
		if err != nil || (found != nil) != (i%2 == 1) || (found != nil && found.Sum != uint64(i)) {
			t.Fatalf("of name %d it finds %+v, %v", i, found, err)
		}
	}
}
