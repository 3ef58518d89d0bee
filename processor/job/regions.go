package job

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/strict"
)

// maxRegions bounds the regions that a file names.
const maxRegions = 64

// regionalRows is the envelope of a regional job's rows.
const regionalRows = "regional-rows"

// regionScope reads scope and regions.
func (p *parser) regionScope(m map[string]strict.Pair) {
	j := p.job
	j.Plan.Scope.Regional = p.choice(m["scope"], "scope", "global", "region") == "region"
	regional := p.sourceMap.Either("scope: region", "scope = 'region'")
	switch {
	case !j.Plan.Scope.Regional && m["regions"].Given():
		p.Fail(m["regions"].Key, regional+" beside it", "regions is given, but a global job runs in all of them")
	case !j.Plan.Scope.Regional:
	case m["fold"].Given():
		p.Fail(m["scope"].Key, "windows, a select or a pipe", "a fold can't have %s: every region stores its state, for failover", regional)
	case m["regions"].Given():
		p.regions(m["regions"])
	}
}

func (p *parser) regions(m strict.Pair) {
	expected := p.sourceMap.Either("a list such as [eu-west]", "names such as 'eu-west, eu-north'")
	before := len(p.Errs)
	items := p.Items(m.Value, "regions", expected)
	if len(p.Errs) == before && (len(items) == 0 || len(items) > maxRegions) {
		p.Fail(m.Value, expected, "regions has %d names, but must have 1 to %d", len(items), maxRegions)
		return
	}
	var regions []crdt.RegionID
	for _, item := range items {
		name, ok := p.Text(item, "a member of regions", expected)
		switch region := crdt.RegionID(name); {
		case !ok:
		case region.Validate() != nil:
			p.Fail(item, "a region's name: a-z, 0-9 and dashes", "regions has %q", strict.Shorten(name))
		case slices.Contains(regions, region):
			p.Fail(item, "each region once", "regions lists %s twice", name)
		default:
			regions = append(regions, region)
		}
	}
	slices.Sort(regions)
	p.job.Plan.Scope.Regions = regions
}

// everyRegion reads emit.from.
func (p *parser) everyRegion(from strict.Pair) bool {
	said := p.choice(from, "emit.from", fromOwner, fromEveryRegion)
	if said == fromOwner && p.job.Plan.Scope.Regional {
		p.Fail(from.Value, "no emit.from", "emit.from is owner, but each region emits its own rows of a regional job")
	}
	return said == fromEveryRegion || p.job.Plan.Scope.Regional
}
