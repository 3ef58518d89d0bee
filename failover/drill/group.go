package drill

import "strconv"

// Copy is a consumer's copy of an upsert topic: the last value of each key.
type Copy map[string]string

// Apply applies a record. A nil value is a tombstone.
func (c Copy) Apply(key, value []byte) {
	if value == nil {
		delete(c, string(key))
		return
	}
	c[string(key)] = string(value)
}

// Group follows a consumer group that reads an upsert topic, and moves between regions. It is not safe for concurrent use.
type Group struct {
	rows     Copy
	regions  []string
	first    map[groupRecord]int // how many regions the group had entered when it first got a record
	records  int
	repeated int
}

type groupRecord struct{ key, value string }

// NewGroup returns a group that has read nothing.
func NewGroup() *Group { return &Group{rows: Copy{}, first: map[groupRecord]int{}} }

// Enter records that the group reads a region's topic from now on.
func (g *Group) Enter(region string) { g.regions = append(g.regions, region) }

// Read records that the group has got a record. It is a repeat if the group had got it before its last move.
func (g *Group) Read(key, value []byte) {
	g.records++
	g.rows.Apply(key, value)
	record := groupRecord{string(key), string(value)}
	switch first, known := g.first[record]; {
	case !known:
		g.first[record] = len(g.regions)
	case first < len(g.regions):
		g.repeated++
	}
}

// GroupResult is what a consumer group got, compared with the topic that it read last.
type GroupResult struct {
	Regions  []string `json:"regions"` // in the order in which it read them
	Records  int      `json:"records"`
	Rows     int      `json:"rows"`     // in its copy
	Lost     int      `json:"lost"`     // rows that it lacks, has with another value, or keeps although they are deleted
	Repeated int      `json:"repeated"` // records that it got again after a move
}

// Compare compares the group's copy with that of a consumer that has read the whole topic.
func (g *Group) Compare(topic Copy) GroupResult {
	r := GroupResult{Regions: g.regions, Records: g.records, Rows: len(g.rows), Repeated: g.repeated}
	for key, want := range topic {
		if got, ok := g.rows[key]; !ok || got != want {
			r.Lost++
		}
	}
	for key := range g.rows {
		if _, ok := topic[key]; !ok {
			r.Lost++
		}
	}
	return r
}

func (e Expect) groupChecks(r GroupResult) []Check {
	repeated := Check{"repeated for the group", "any", strconv.Itoa(r.Repeated), true}
	if e.GroupRepeats != nil {
		repeated = atMost(repeated.What, *e.GroupRepeats, r.Repeated)
	}
	return []Check{
		{"read by the group", "some", strconv.Itoa(r.Records), r.Records > 0},
		atMost("lost by the group", 0, r.Lost),
		repeated,
	}
}
