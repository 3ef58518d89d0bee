package rows

import (
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/captured"
	"github.com/watershed-db/watershed/processor/record"
)

func TestTheHigherRankOfACapturedTableWinsWhateverTheTimes(t *testing.T) {
	version := func(r captured.Rank, time int64) *record.Cell {
		c := VersionCell(time, 7, false, nil)
		c.Source, c.Since = PlaceOfRank(r).AppendSource(nil, 0, 7), time
		return &c
	}
	lost, present := captured.Rank{Epoch: 1, Number: 9}, captured.Rank{Epoch: 2, Number: 3}
	if Winner(version(lost, 9000), version(present, 5)) != 1 || Winner(version(present, 5), version(lost, 9000)) != 0 {
		t.Error("a later time of a lower rank wins")
	}
	sweep := truncates{0: {{Place: PlaceOfRank(present), since: crdt.MinTime}}}
	if sweep.voidFrom(version(lost, 9000), 0, 0) != crdt.MinTime || sweep.voidFrom(version(present, 5), 0, 0) != crdt.MaxTime {
		t.Error("a sweep must delete the rows of lower ranks, and no others")
	}
}
