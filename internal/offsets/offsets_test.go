package offsets

import "testing"

func TestRecordsAreCountedBetweenDenseAndSparseOffsets(t *testing.T) {
	for _, c := range []struct{ from, to, want int64 }{
		{3, 10, 7}, {10, 3, 0}, {0, OfEntry(12), 12}, {OfEntry(5), OfEntry(12), 7}, {OfEntry(5) + 3, OfEntry(12) + 1, 7},
		{OfEntry(5) + 1, OfEntry(5) + 2, 1}, {OfEntry(5), OfEntry(5), 0}, {OfEntry(6), OfEntry(5), 0}, {1, OfEntry(3), 2},
	} {
		if got := Between(c.from, c.to); got != c.want {
			t.Errorf("between %d and %d are %d records, want %d", c.from, c.to, got, c.want)
		}
	}
}

func TestOffsetsOfEntriesKeepTheirNumbers(t *testing.T) {
	if got := OfEntry(12) + 3; got != 1000000001200003 || Entry(got) != 12 || OfEntry(0) != 0 || Entry(PerEntry-1) != 0 || Entry(PerEntry) != 1 {
		t.Errorf("record 3 of entry 12 is at %d, which is in entry %d", got, Entry(got))
	}
}

func TestTheFloorOfAnOffsetIsItsEntry(t *testing.T) {
	for offset, want := range map[int64]int64{7: 7, OfEntry(1) - 2: 0, OfEntry(3): OfEntry(3), OfEntry(4) - 1: OfEntry(3)} {
		if got := Floor(offset); got != want {
			t.Errorf("the floor of %d is %d, want %d", offset, got, want)
		}
	}
}
