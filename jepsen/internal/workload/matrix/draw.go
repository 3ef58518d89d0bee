package matrix

import (
	"math/rand/v2"
	"slices"

	"github.com/watershed-db/watershed/jepsen/internal/schedule"
)

// The operations, by the names of their faults.
const (
	replace       = "replace"
	rescale       = "rescale"
	pause         = "pause"
	addRegion     = "add-region"
	addPartition  = "add-partition"
	trim          = "trim"
	clockStep     = "clock-step"
	fastProducers = "fast-producers"
)

var operations = []string{replace, rescale, pause, "restore", "old-disks", "region-loss", addRegion, addPartition, trim, clockStep, fastProducers}

var kinds = slices.Concat(finalKinds, updatingKinds)

// A seed sets so many jobs against so many operations. Its cost grows with their product, and many small seeds vary more than a few large ones.
const Jobs, operationsPerSeed = 2, 2

// drawn has the replacement twice, since it meets the other operations in most ways.
var drawn = append(slices.Clone(operations), replace)

// A round divides the kinds of jobs and the operations into so many parts.
var jobParts, operationParts = uint64(len(kinds)+Jobs-1) / Jobs, uint64(len(drawn)+operationsPerSeed-1) / operationsPerSeed

// round is how many seeds set each kind of job against each operation. A round begins at each multiple of it.
var round = jobParts * operationParts

// part returns n items of a shuffled list, from one position on.
func part[T any](list []T, shuffle, first uint64, n int) (items []T) {
	order := rand.New(rand.NewPCG(shuffle, uint64(len(list)))).Perm(len(list))
	for i := range min(n, len(list)) {
		items = append(items, list[order[(int(first)+i)%len(list)]])
	}
	return items
}

// kindsOf returns n kinds of jobs for a seed. Neighbouring seeds have different ones.
func kindsOf(seed uint64, n int) []kind { return part(kinds, seed/round, seed%jobParts*Jobs, n) }

// Operations returns those of a seed, in the order in which they are played. The seeds of a round that have the same jobs share them out.
func Operations(seed uint64) []string {
	chosen := part(drawn, seed/round*jobParts+seed%jobParts, seed%round/jobParts*operationsPerSeed, operationsPerSeed)
	// A job can't be rescaled while an old generation serves some of its windows.
	if replaced, rescaled := slices.Index(chosen, replace), slices.Index(chosen, rescale); 0 <= replaced && replaced < rescaled {
		chosen[replaced], chosen[rescaled] = rescale, replace
	}
	return chosen
}

// drawFiles chooses the jobs of a schedule, their options and their second sinks.
func drawFiles(random *rand.Rand, s schedule.Schedule) (files []file) {
	seconds := []reader{none, inVersions, inFiles, inWebhook}
	offset := random.IntN(len(seconds))
	for i, k := range kindsOf(s.Seed, s.Size.Jobs) {
		k = k.variantOf(s.Seed)
		f := file{kind: k, parallelism: s.Size.Parallelism, second: seconds[(offset+i)%len(seconds)], firstConsistent: 1}
		switch {
		case k.plain && random.IntN(2) == 0: // few kinds are
			f.second = inWebhook
		case k.hooked, !k.plain && f.second == inWebhook && !hasStep(s, rescale):
			f.second, f.parallelism = inStagedWebhook, 0
		case !k.plain && f.second == inWebhook: // it would refuse the rescale
			f.second = none
		}
		if k.option != "" && random.IntN(2) == 0 {
			f.options = append(f.options, k.option)
		}
		if k.family == consistent {
			f.partial = random.IntN(2) == 0
			if len(s.Steps) > 0 && s.Steps[0].Fault == replace && random.IntN(2) == 0 { // rows are judged only from then on
				f.firstConsistent = 2
			}
		}
		files = append(files, f)
	}
	return files
}
