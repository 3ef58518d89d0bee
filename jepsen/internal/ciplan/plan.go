package main

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// plan says which slow steps one run has.
type plan struct {
	selected []step // by the changed paths
	rotated  []step // by the seed
	deferred []step // watch changed paths too, but exceed the budget
}

// after returns the table for a run that has taken some seconds already.
func (t table) after(seconds int) table {
	t.Budget = min(t.Budget, t.Limit-seconds)
	return t
}

// choose fills the budget. The steps that watch the most changed files come first, and the seed draws the rest.
// If the affected steps exceed the budget anyway, one step is drawn before them, so that each has its turn among large changes too.
func (t table) choose(changed []string, seed string) plan {
	hits := map[string]int{}
	needed := 0
	for _, s := range t.Steps {
		for _, file := range changed {
			if s.watches(file) {
				hits[s.Name]++
			}
		}
		if hits[s.Name] > 0 {
			needed += s.Seconds
		}
	}

	order := slices.Clone(t.Steps)
	random := rand.New(rand.NewChaCha8(sha256.Sum256([]byte(seed))))
	random.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	ranked := order
	if needed > t.Budget {
		ranked = order[1:]
	}
	slices.SortStableFunc(ranked, func(a, b step) int { return cmp.Compare(hits[b.Name], hits[a.Name]) })

	var p plan
	left := t.Budget
	for _, s := range order {
		fits, affected := s.Seconds <= left, hits[s.Name] > 0
		switch {
		case fits && affected:
			p.selected = append(p.selected, s)
		case fits:
			p.rotated = append(p.rotated, s)
		case affected:
			p.deferred = append(p.deferred, s)
		}
		if fits {
			left -= s.Seconds
		}
	}
	return p
}

func (p plan) steps() []step { return slices.Concat(p.selected, p.rotated) }

func (p plan) String() string {
	list := func(steps []step) string { return cmp.Or(strings.Join(names(steps), " "), "none") }
	text := fmt.Sprintf("selected by changed paths: %s\nin rotation: %s\n", list(p.selected), list(p.rotated))
	if len(p.deferred) > 0 {
		text += "NOT RUN: the change affects more steps than the budget allows. Run the rest with: .ci/run " + list(p.deferred) + "\n"
	}
	return text
}
