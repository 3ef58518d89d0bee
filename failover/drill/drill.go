package drill

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Drill is a drill as its file describes it.
type Drill struct {
	Name       string
	Deployment Deployment
	Steps      []Step // in order; a repetition is written out
	Expect     Expect
	// Emit is what the load says of the canary job's emit, as in a job file.
	Emit map[string]any
	// Commands are the operator's shell commands for verbs that act on the processes and links of an existing deployment.
	Commands map[Verb]string
}

// Has reports whether a step has one of some verbs.
func (d *Drill) Has(verbs ...Verb) bool {
	return slices.ContainsFunc(d.Steps, func(s Step) bool { return slices.Contains(verbs, s.Verb) })
}

// HasCanary reports whether the load has events, which the canary job counts.
func (d *Drill) HasCanary() bool {
	return slices.ContainsFunc(d.Steps, func(s Step) bool { return s.Load.Events })
}

// Deployment is what is started for a drill that is given none. Zero fields are left to whoever starts it.
type Deployment struct {
	Regions []string
	Nodes   int
	Shards  int
	Witness string
	Delay   time.Duration // the round trip between regions
}

// Verb is what a step does.
type Verb string

// The verbs.
const (
	Flip    Verb = "flip"
	Force   Verb = "force"
	Kill    Verb = "kill"
	Pause   Verb = "pause"
	Resume  Verb = "resume"
	Restart Verb = "restart"
	Cut     Verb = "cut"
	Heal    Verb = "heal"
	Block   Verb = "block" // a region's nodes run and reach the other regions, but not their Kafka or sinks
	Unblock Verb = "unblock"
	Wait    Verb = "wait"
	Begin   Verb = "load"
	Switch  Verb = "switch"
	Consume Verb = "consume" // a consumer group starts in a region, or moves there
)

// verbs lists all of them.
var verbs = []string{string(Flip), string(Force), string(Kill), string(Pause), string(Resume), string(Restart), string(Cut),
	string(Heal), string(Block), string(Unblock), string(Wait), string(Begin), string(Switch), string(Consume)}

// handy lists the verbs that act on processes or links.
var handy = []string{string(Kill), string(Pause), string(Resume), string(Restart), string(Cut), string(Heal), string(Block), string(Unblock)}

// repairs has the verb that repairs each fault.
var repairs = map[Verb]Verb{Kill: Restart, Pause: Resume, Cut: Heal, Block: Unblock}

// Manual reports whether a verb acts on processes or links, which no API can do.
func (v Verb) Manual() bool { return slices.Contains(handy, string(v)) }

// disturbs reports whether it is of interest how long writes wait after a step.
func (v Verb) disturbs() bool { return v != Wait && v != Begin && v != Consume }

// Condition is what a step waits for.
type Condition string

// The conditions.
const (
	Written Condition = "written" // every writer had a write acknowledged that it began after the step did
	Led     Condition = "led"     // every shard has a leader in every region
	Owned   Condition = "owned"   // every shard has an owner that answers; By names it
	Joined  Condition = "joined"  // every region is a full member of every shard, and they agree on its owner
	Agreed  Condition = "agreed"  // every region holds all records that any had when the step began
	Sent    Condition = "sent"    // the canary's sink has windows that were open when the step began

	Translated Condition = "translated" // the consumer group has current offsets in the other regions
)

var conditions = []string{string(Written), string(Led), string(Owned), string(Joined), string(Agreed), string(Sent), string(Translated)}

// The kinds of a switch.
const (
	AtNext     = "next"     // replay the job of the events with other windows, and switch at the next one
	AtEarliest = "earliest" // the same, but all windows change hands
	Undo       = "undo"     // take back the last switch
)

// Step is one action of a drill.
type Step struct {
	Line, Column int
	At           time.Duration // its earliest start, measured from the start of the drill
	Verb         Verb
	// Target is the region that a flip or force is for, the region or node that is killed, paused, resumed or restarted, the region
	// that is blocked or consumed, or one end of a link. Of a switch it is the kind.
	Target string
	Leader bool   // it is the node of the region that leads most shards
	Other  string // the link's other end
	Shard  int    // of a flip or force; AllShards
	For    time.Duration
	Until  Condition // of a wait that has no For
	By     string    // the owner that is waited for; "" for any
	Within time.Duration
	Load   Load
}

// AllShards stands for the number of a shard.
const AllShards = -1

// Load is the write load during a drill.
type Load struct {
	Values   string // durability of an owned table that is written to; "" for none
	Counters bool   // a table of counters is written to
	Events   bool   // a job's topic is
	Rate     int    // writes a second, in each region and of each kind
}

// Expect is what a drill is judged by.
type Expect struct {
	Recover    *time.Duration // the longest that a writer may wait for an acknowledgement after a step
	Lost       int            // acknowledged, and neither there nor in a ledger
	Doubled    int            // counted twice
	Divergence *int           // in ledgers
	Complete   time.Duration  // after the last step, until every region holds everything

	RTO, RPO *time.Duration // of the canary's results; see Results
	Repeats  *int           // of its rows
	Jobs     []string       // whose sinks must equal their rows in the end

	GroupRepeats *int // records that the consumer group gets again, over all its moves
}

// String says what a step does, as its file does.
func (s Step) String() string {
	var b strings.Builder
	b.WriteString(string(s.Verb))
	target := s.Target
	if s.Leader {
		target = "the leader of " + target
	}
	switch s.Verb {
	case Flip, Force:
		fmt.Fprintf(&b, " to %s", target)
		if s.Shard != AllShards {
			fmt.Fprintf(&b, ", shard %d", s.Shard)
		}
	case Consume:
		fmt.Fprintf(&b, " in %s", target)
	case Cut, Heal:
		fmt.Fprintf(&b, " %s and %s", s.Target, s.Other)
	case Wait:
		switch {
		case s.Until == "":
			fmt.Fprintf(&b, " %v", s.For)
		case s.By != "":
			fmt.Fprintf(&b, " until %s by %s", s.Until, s.By)
		default:
			fmt.Fprintf(&b, " until %s", s.Until)
		}
	case Begin:
		fmt.Fprintf(&b, ": %s", strings.Join(s.Load.kinds(), ", "))
	default:
		b.WriteString(" " + target)
	}
	return b.String()
}

func (l Load) kinds() (out []string) {
	if l.Values != "" {
		out = append(out, "values ("+l.Values+")")
	}
	if l.Counters {
		out = append(out, "counters")
	}
	if l.Events {
		out = append(out, "events")
	}
	return out
}
