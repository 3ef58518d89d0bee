package catalog

import (
	"testing"
	"time"

	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/tables"
)

// set returns an acknowledged command of two regions that takes one unit of time.
func set(value string, at time.Duration, holders ...string) Command[string] {
	return Command[string]{Call{What: value, Begin: at, End: at + 1, Acknowledged: true, Regions: 2, Holders: holders, Epoch: 1<<16 | 1},
		func(state string) bool { return state == value }}
}

func with(c Command[string], change func(*Command[string])) Command[string] {
	change(&c)
	return c
}

func oldDisks(region string, from, to time.Duration) journal.Fault {
	return journal.Fault{Begin: to, Forgot: &journal.Amnesia{Region: region, From: from, To: to}}
}

func TestACommandThatDoesNotStandIsFoundUnlessNoProtocolCouldKeepIt(t *testing.T) {
	var (
		first      = set("first", 10, "us", "eu")
		everywhere = set("second", 20, "us", "eu")
		alone      = set("second", 20, "us")
		unknown    = with(alone, func(c *Command[string]) { c.Acknowledged = false })
		ofThree    = with(alone, func(c *Command[string]) { c.Regions = 3 })
		unchanged  = with(alone, func(c *Command[string]) { c.Unchanged = true })
		overlaps   = with(first, func(c *Command[string]) { c.End = 25 })

		takeover  = tables.Turns{{Epoch: 2<<16 | 2}: false}
		flip      = tables.Turns{{Epoch: 2<<16 | 2}: true}
		forced    = Past{Losses: tables.Losses{{Begin: 15, Forced: true}}}
		usForgets = Past{Losses: tables.Losses{oldDisks("us", 15, 30)}}
		twoForget = Past{Losses: tables.Losses{oldDisks("us", 15, 30), oldDisks("eu", 15, 31)}}
		allForget = Past{Losses: tables.Losses{{Forgot: &journal.Amnesia{Region: "us", Everywhere: true, From: 15, To: 30}}}}
	)
	type commands = []Command[string]
	for name, c := range map[string]struct {
		past       Past
		commands   commands
		state      string
		inConflict bool
		wrong      bool
	}{
		"it stands":                             {Past{}, commands{first, alone}, "second", false, false},
		"it is taken back":                      {Past{}, commands{first, everywhere}, "first", false, true},
		"a takeover takes it back":              {Past{Turns: takeover}, commands{first, alone}, "first", false, true},
		"nobody has asked for the state":        {Past{}, commands{first, unknown}, "third", false, true},
		"an unknown outcome has no effect":      {Past{}, commands{first, unknown}, "first", false, false},
		"an unknown outcome has its effect":     {Past{}, commands{first, unknown}, "second", false, false},
		"an unknown outcome undoes a later one": {Past{}, commands{unknown, set("third", 30, "us")}, "second", false, true},
		"commands overlap":                      {Past{}, commands{overlaps, alone}, "first", false, false},

		"a fork drops it silently":          {forced, commands{first, alone}, "first", false, true},
		"a fork lists it":                   {forced, commands{first, alone}, "first", true, false},
		"a fork drops what both sides held": {forced, commands{first, everywhere}, "first", true, true},
		"a fork goes back too far":          {forced, commands{first, alone}, "", true, true},
		"a conflict without a fork":         {Past{}, commands{first, alone}, "first", true, true},
		"one side had nothing to do":        {forced, commands{first, unchanged}, "first", false, false},
		"a stale region had nothing to do":  {Past{}, commands{first, unchanged}, "first", false, true},

		"its only holder forgets":        {usForgets, commands{first, alone}, "first", false, false},
		"one of its holders forgets":     {usForgets, commands{first, everywhere}, "first", false, true},
		"another region forgets":         {usForgets, commands{first, set("second", 20, "eu")}, "first", false, true},
		"the old disks have it":          {Past{Losses: tables.Losses{oldDisks("us", 25, 30)}}, commands{first, alone}, "first", false, true},
		"it is given on old disks":       {Past{Losses: tables.Losses{oldDisks("us", 12, 15)}}, commands{first, alone}, "first", false, true},
		"one of three regions forgets":   {usForgets, commands{first, ofThree}, "first", false, true},
		"two of three regions forget":    {twoForget, commands{first, ofThree}, "first", false, false},
		"all regions go back":            {allForget, commands{first, everywhere}, "first", false, false},
		"a takeover before the upgrade":  {Past{QuorumSince: 25, Turns: takeover}, commands{first, alone}, "first", false, false},
		"a takeover after the upgrade":   {Past{QuorumSince: 15, Turns: takeover}, commands{first, alone}, "first", false, true},
		"a flip before the upgrade":      {Past{QuorumSince: 25, Turns: flip}, commands{first, alone}, "first", false, true},
		"all held it before the upgrade": {Past{QuorumSince: 25, Turns: takeover}, commands{first, everywhere}, "first", false, true},
		"forgotten before the upgrade":   {Past{QuorumSince: 40, Losses: usForgets.Losses}, commands{first, everywhere}, "first", false, false},
	} {
		if _, err := Judge(c.past, c.commands, c.state, c.inConflict); (err != nil) != c.wrong {
			t.Errorf("%s: the finding is %v", name, err)
		}
	}
}
