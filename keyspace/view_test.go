package keyspace

import (
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// filler returns a command that puts so many bytes.
func filler(index uint64, size int64) *Writes {
	w := &Writes{Index: index}
	w.Put(PeerEntryKey(index), make([]byte, size))
	return w
}

func TestViewsThatMakeRoomAllStayOpen(t *testing.T) {
	o := testOptions(t, vfs.NewMem())
	o.TableBytes = 1 << 20
	s := must[*Store](t)(Open(o))
	defer func() { check(t, s.Close()) }()
	var views []*View
	for index := range uint64(3 * pinnedTables) {
		check(t, s.Apply(filler(index+1, o.TableBytes*3/4)))
		check(t, s.MakeRoom(views))
		v := must[*View](t)(s.View())
		defer func() { check(t, v.Close()) }()
		views = slices.Insert(views, 0, v)
		must[uint64](t)(s.awaitWritten())
		if got := len(s.Pinned(views)); got != len(views) {
			t.Fatalf("%d of %d views may stay open", got, len(views))
		}
	}
}

func TestMakeRoomWritesNothingWhileThereIsRoom(t *testing.T) {
	o := testOptions(t, vfs.NewMem())
	o.TableBytes = 1 << 20
	s := must[*Store](t)(Open(o))
	defer func() { check(t, s.Close()) }()
	check(t, s.Apply(filler(1, o.TableBytes*3/4)))
	check(t, s.MakeRoom(nil))
	if got := s.Written(); got != 0 {
		t.Errorf("the store has written up to index %d", got)
	}
}
