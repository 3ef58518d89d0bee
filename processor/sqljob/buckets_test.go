package sqljob

import "testing"

func TestAJoinWithoutAnEqualityIsSpreadOverItsBuckets(t *testing.T) {
	dir := t.TempDir()
	writeRecords(t, dir)
	_, j := mustParse(t, "x.sql", fileOf("SELECT n.id, c.k FROM (SELECT id, count(*) AS n FROM a GROUP BY id) n JOIN c ON n.n <> c.k"))
	used := map[any]bool{}
	for _, row := range flatRows(t, j, dir) {
		used[row[j.Last().Key[0]]] = true
	}
	if len(used) < buckets*3/4 { // a hash may leave a few of them empty
		t.Errorf("80 groups are in the buckets %v", used)
	}
}
