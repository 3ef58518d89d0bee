package rows

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/processor/record"
)

// Revision says how many records a version of another job's upsert reflects. The zero Revision is that of any other version.
type Revision struct {
	Series  uint64 // only revisions of one series are comparable
	Records uint64
}

// What stands for the topic is a series and a number of records, which an order may precede. The length tells, since a number has
// fewer bytes than an order.
const seriesSize, orderSize = 8, 9

// AppendSource appends the Source of the version's cell. The revision stands for the topic, so a slot keeps that of its last version.
func (r Revision) AppendSource(b []byte, region crdt.RegionID) []byte {
	var space [seriesSize + binary.MaxVarintLen64]byte
	topic := binary.AppendUvarint(binary.BigEndian.AppendUint64(space[:0], r.Series), r.Records)
	return crdt.AppendSource(b, crdt.Source{Region: region, Topic: string(topic)})
}

// AppendOrderedSource is AppendSource for a version at an offset. Cells of one time are ordered by their topics before their offsets,
// so this topic begins with the offset, inverted as in VersionCell. A zero before that puts it ahead of versions without a Revision.
func (r Revision) AppendOrderedSource(b []byte, region crdt.RegionID, offset int64) []byte {
	var space [orderSize + seriesSize + binary.MaxVarintLen64]byte
	topic := binary.BigEndian.AppendUint64(space[:1], ^uint64(offset))
	topic = binary.AppendUvarint(binary.BigEndian.AppendUint64(topic, r.Series), r.Records)
	return crdt.AppendSource(b, crdt.Source{Region: region, Topic: string(topic)})
}

// HasRevision reports whether a version has a Revision.
func HasRevision(c *record.Cell) bool { return len(c.Source) > len(anySource) && !hasPlace(c) }

// revisionOf is the reverse of Revision.AppendSource and Revision.AppendOrderedSource.
func revisionOf(c *record.Cell) (_ Revision, region []byte) {
	r := wire.Reader{B: c.Source}
	r.Uvarint() // the input
	region = r.Take(r.Size())
	topic := r.Take(r.Size())
	if len(topic) > orderSize+seriesSize {
		topic = topic[orderSize:]
	}
	if len(topic) <= seriesSize {
		return Revision{}, nil
	}
	records, _ := binary.Uvarint(topic[seriesSize:])
	return Revision{binary.BigEndian.Uint64(topic), records}, region
}

// Winner returns the index of the version that counts among the last ones of some sources. That is the latest, unless another region's
// version of the same series reflects more records. Within a region only time decides, since its earlier topic may have had records
// that are lost.
func Winner(versions ...*record.Cell) (best int) {
	for i, c := range versions {
		if isLater(c, versions[best]) {
			best = i
		}
	}
	if !HasRevision(versions[best]) {
		return best
	}
	highest, _ := revisionOf(versions[best])
	for i, c := range versions {
		revision, region := revisionOf(c)
		replaces := func(other *record.Cell) bool {
			_, from := revisionOf(other)
			return bytes.Equal(from, region) && isLater(other, c)
		}
		if revision.Series == highest.Series && revision.Records > highest.Records && !slices.ContainsFunc(versions, replaces) {
			best, highest = i, revision
		}
	}
	return best
}

func isLater(c, other *record.Cell) bool {
	if order := compareRanks(c, other); order != 0 {
		return order > 0
	}
	return c.Since > other.Since || (c.Since == other.Since && c.Offset < other.Offset)
}
