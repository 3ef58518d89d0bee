package sqljob

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
)

// This file follows EMIT ON WINDOW CLOSE, and the options by which a sink asks for final rows only. The job's plan.Properties tell
// whether it has such rows. If it has not, the SQL is refused.

// autoCorrections is the option of a sink that appends each row once if the rows are append-only, and else each version.
const autoCorrections = "auto"

func (s *script) rejectsCorrections(c *sql.CreateSink) bool {
	option := c.Option("corrections").Text
	return appendsFiles(c) || option == "reject" || (option == autoCorrections && !s.updating)
}

func appendsFiles(c *sql.CreateSink) bool {
	form := optionAt(c.Options, "files.form")
	return form != nil && form.Text == "append"
}

// settledOptions returns a sink's options without autoCorrections, since a job file has no such value.
func (s *script) settledOptions(c *sql.CreateSink) []sql.Option {
	corrections := c.Option("corrections")
	if corrections.Text != autoCorrections {
		return c.Options
	}
	settled := &sql.Literal{Pos: corrections.Pos, Kind: sql.String, Text: "append"}
	if s.rejectsCorrections(c) {
		settled.Text = "reject"
	}
	return lists.Map(c.Options, func(o sql.Option) sql.Option {
		if o.Value == corrections {
			o.Value = settled
		}
		return o
	})
}

// chooseVersions reports whether the view's rows are updating, and all sinks that would reject corrections leave that open. They then get
// each version. Windows that never close are not meant to be updating.
func (s *script) chooseVersions() bool {
	once := lists.Filter(s.sinks, s.rejectsCorrections)
	isAuto := func(c *sql.CreateSink) bool { return c.Option("corrections").Text == autoCorrections }
	unclosed := s.bound.OpenSessions != nil || (len(s.derived.AsColumns) > 0 && slices.ContainsFunc(logical.Nodes(s.bound.Root), s.derived.NeverCloses))
	s.updating = once != nil && lists.All(once, isAuto) && (s.rows().Updating || s.keepsLastRows()) && !s.emitsOnClose() && !unclosed
	return s.updating
}

// unclosedWindows returns the first call whose windows no watermark closes, or nil.
func (s *script) unclosedWindows() *sql.Window {
	if !slices.ContainsFunc(s.stages, (*stage).neverCloses) {
		return nil
	}
	var first *sql.Window
	for w := range s.derived.AsColumns {
		if first == nil || w.Character < first.Character {
			first = w.Call
		}
	}
	return first
}

func (s *script) emitsOnClose() bool { return s.view.OnClose != (sql.Pos{}) }

// wantsFinalRows reports whether any sink of the view shall get no provisional rows.
func (s *script) wantsFinalRows() bool {
	return s.view != nil && (s.emitsOnClose() || slices.ContainsFunc(s.sinks, func(c *sql.CreateSink) bool {
		return s.rejectsCorrections(c) || c.Option("early").Text == "false"
	}))
}

// showsAppendOnly reports whether stages whose rows never change shall have the aggregates by which the plan knows that.
func (s *script) showsAppendOnly() bool {
	return s.wantsFinalRows() || s.derived.KeepsEventTime || s.hasForm("append")
}

// sendOnClose gives the sinks of a view with EMIT ON WINDOW CLOSE the options that it stands for. sinks has the fields of each.
func (s *script) sendOnClose(sinks []*node) error {
	if !s.emitsOnClose() {
		return nil
	}
	at := s.view.OnClose
	global := globalStages(s.stages)[s.stages[len(s.stages)-1]]
	for i, c := range s.sinks {
		fields := sinks[i]
		switch early := c.Option("early"); {
		case early.Text == "true":
			return sql.Errorf(early, sql.WrongValue, "only one of the two", "the sink asks for early results, and its view has EMIT ON WINDOW CLOSE")
		case early.Text == "" && global:
			fields.add(bare(at, "early", "false"))
		}
		appends := fields.name == "kafka" && c.Option("form").Text == "append"
		if appends && c.Option("corrections").Text == "" && cmp.Or(s.topicsFrom(), s.viewOption("emit.from"), "every-region") == "every-region" {
			fields.add(text(at, "corrections", "reject"))
			s.appendsOnce = append(s.appendsOnce, c)
		}
	}
	return nil
}

// checkFinal refuses a job that would send provisional rows to a sink that shall get none.
func (s *script) checkFinal(p *plan.Plan) error {
	if s.emitsOnClose() && s.sinks != nil && (slices.ContainsFunc(s.stages, (*stage).neverCloses) || passesOpenRows(p)) {
		return sql.Errorf(s.view.OnClose, sql.Unsupported, "windows by a source's WATERMARK, and no key but that of the rows; or no such clause, and a sink of upserts",
			"EMIT ON WINDOW CLOSE is not supported for this query, whose rows are sent whenever they change")
	}
	if s.appendsOnce == nil || !p.Last().Updating {
		return nil
	}
	otherwise := "a sink of upserts; or the sink's option kafka.corrections = 'append' (in a script, after watershed.), for each version of a row"
	sink := "the topic " + s.appendsOnce[0].Option("topic").Text
	if slices.ContainsFunc(s.appendsOnce, appendsFiles) {
		sink = "an append-only Iceberg table"
		otherwise = "a sink of upserts; or a files sink without files.form, for each version of a row"
	}
	if w := s.unclosedWindows(); w != nil {
		return sql.Errorf(w, sql.Unsupported, "windows by the WATERMARK of a source that nothing reads by PROCTIME(), in a job without a ttl; or "+otherwise,
			"these windows never close, and %s takes each row once", sink)
	}
	// A last join has one more stage in the plan, which is updating only if the join is.
	first := slices.IndexFunc(p.Stages, func(s *plan.Stage) bool { return s.Updating })
	written := lists.Filter(s.stages, func(stage *stage) bool { return !slices.Contains(s.fused, stage) })
	return sql.Errorf(written[first], sql.Unsupported, otherwise, "these rows change, and %s takes each row once", sink)
}

// neverCloses reports whether the stage has aggregates that wait for no watermark.
func (s *stage) neverCloses() bool {
	return s.grouped && s.global && s.ranking == nil && !s.dropsRepeats()
}

// passesOpenRows reports whether an updating stage reads rows before the watermark has made them final. It passes each version on.
func passesOpenRows(p *plan.Plan) bool {
	return !p.ByArrival() && slices.ContainsFunc(p.Edges(), func(e plan.Edge) bool {
		return p.Stages[e.From].WaitsForRowTime && p.Stages[e.To].Updating
	})
}

// firstOfKey returns an aggregate by which the plan knows that the rows of a DISTINCT never change. Their values don't depend on
// which record is the first, so the records of a source with a watermark need not wait for that.
func (s *stage) firstOfKey() *sql.Call {
	if s.in.before == nil && s.in.time != recordTime {
		return sql.CallAt(s, "min_by", sql.Whole(s, 1), s.in.find(sql.Name{Written: "$offset"}).at(s))
	}
	return sql.CallAt(s, "first", sql.Whole(s, 1))
}
