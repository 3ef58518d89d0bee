package seeded

import (
	"crypto/sha256"
	"math/rand/v2"
	"path"
	"slices"
)

// perTurn is how many bugs of one test program are drawn in a row. Building the program takes about as long as running them.
const perTurn = 6

// Draw returns the bugs whose code or test is in a package with a changed file, in an order that the seed chooses.
// Test programs take turns, so a run that ends early has a sample of several packages.
func (s *Set) Draw(changedFiles []string, seed string) []Bug {
	changed := map[string]bool{}
	for _, file := range changedFiles {
		if path.Ext(file) == ".go" || path.Base(file) == FileName {
			changed[path.Dir(file)] = true
		}
	}
	bugs := slices.DeleteFunc(slices.Clone(s.Bugs), func(b Bug) bool { return !changed[b.Folder] && !changed[b.Package] })
	random := rand.New(rand.NewChaCha8(sha256.Sum256([]byte(seed))))
	random.Shuffle(len(bugs), func(i, j int) { bugs[i], bugs[j] = bugs[j], bugs[i] })

	// For a test in another package, all that lies between the two is compiled again. So those come last in each round.
	var near, far [][]Bug
	for _, program := range byProgram(bugs) {
		if program[0].Folder == program[0].Package {
			near = append(near, program)
		} else {
			far = append(far, program)
		}
	}
	programs := slices.Concat(near, far)
	var drawn []Bug
	for len(drawn) < len(bugs) {
		for i, left := range programs {
			n := min(perTurn, len(left))
			drawn, programs[i] = append(drawn, left[:n]...), left[n:]
		}
	}
	return drawn
}

// byProgram groups the bugs that one test program can show, in the order in which they first appear.
func byProgram(bugs []Bug) (programs [][]Bug) {
	for _, b := range bugs {
		i := slices.IndexFunc(programs, func(p []Bug) bool { return p[0].Folder == b.Folder && p[0].Package == b.Package })
		if i < 0 {
			i, programs = len(programs), append(programs, nil)
		}
		programs[i] = append(programs[i], b)
	}
	return programs
}
