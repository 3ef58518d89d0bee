package shard

import (
	"errors"
	"reflect"
	"testing"
)

func bareFeeds() *Feeds {
	return &Feeds{List: []*Feed{{Edge: 1}, {Edge: 1, From: 7, Cursor: FeedCursor{Index: 9, To: 20}, Watermark: 21, Partial: true}}}
}

func TestOnlyBareFeedsOfOneStageShareACommand(t *testing.T) {
	if got, err := Decode(Encode(bareFeeds())); err != nil || !reflect.DeepEqual(got, bareFeeds()) {
		t.Errorf("they came back as %+v, %v", got, err)
	}
	for _, other := range []*Feed{{Edge: 2}, {Edge: 1, More: true}, {Edge: 1, Replace: []SlotRange{AllSlots()}}} {
		if _, err := Decode(Encode(&Feeds{List: append(bareFeeds().List, other)})); !errors.Is(err, ErrCommand) {
			t.Errorf("with %+v: %v", other, err)
		}
	}
}
