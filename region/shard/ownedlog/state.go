// Package ownedlog is a region's part of a shard's owned log, as replicated within the region: what the region has promised
// and holds, the payloads, and their effects. failover/election decides which entries there are, and failover/ownedtable what
// they do. It is pure: the shard's machine passes it commands in order, and stores what they write.
package ownedlog

import (
	"bytes"
	"encoding/binary"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// State is what the region has promised and holds of the shard's owned log.
type State struct {
	Record election.Record
	// Incarnation is the number that the region's configuration gave it when the record was made. A region whose
	// configuration gives another was restored and has forgotten what it promised: it takes no part until the others have
	// admitted it.
	Incarnation election.MemberID
	// Revision counts the changes of the record.
	Revision uint64
}

// Found returns the record of a region in a deployment whose members are the regions, numbered in order. Owner says whether this one owns
// the shard first, or the first other.
func Found(self crdt.RegionID, regions []crdt.RegionID, owner bool) election.Record {
	conf := election.Config{Number: 1}
	var mine, first election.MemberID
	for _, region := range regions {
		conf.Highest++
		conf.Members = append(conf.Members, election.Member{ID: conf.Highest, Region: string(region)})
		if region == self {
			mine = conf.Highest
		}
		if first == 0 && (region == self) == owner {
			first = conf.Highest
		}
	}
	return election.FoundOwned(mine, conf, max(first, 1))
}

// nameOf is the name prefix of this package's small values. By itself it names the State; followed by a name of
// failover/ownedtable, the entries' effects.
const nameOf = 'o'

// Key returns the name of the stored State.
func Key() []byte { return rowKey(nil) }

func rowKey(of []byte) []byte { return keyspace.MetaKey([]byte{nameOf}, of) }

// Append appends the encoding.
func (o State) Append(b []byte) []byte {
	b = binary.AppendUvarint(append(b, catalog.RecordVersion), uint64(o.Incarnation))
	return o.Record.AppendTo(binary.AppendUvarint(b, o.Revision))
}

// Read decodes what Append wrote.
func (o *State) Read(r *catalog.Reader) {
	r.RecordVersion()
	o.Incarnation, o.Revision = readMember(r), r.Uvarint()
	rec, err := election.DecodeRecord(bytes.Clone(r.Rest()))
	if r.Check(err); r.Err == nil {
		o.Record = rec
	}
}
