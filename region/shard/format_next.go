//go:build watershed_next

package shard

import (
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// This file makes the build after this one, for tests of upgrades: it knows one more format, which has one more kind of
// command, without effect.

// Format is the highest format that this build knows; see catalog.ErrNewer.
const Format = format.Newest + 1

// KindNext is a command of the format that only this build knows.
const KindNext = kindEnd

// Next is a command that builds of earlier formats do not know. It changes nothing.
type Next struct{}

func (*Next) AppendBody(b []byte) []byte { return b }

func (*Next) ReadBody(*catalog.Reader) {}

func firstCommands(format uint32) []Command {
	if format == Format {
		return []Command{&Next{}}
	}
	return nil
}

func init() {
	rules[KindNext] = ruleFor(Format, "", func(a *applier, _ *Next) { a.end(Applied, "") })
}
