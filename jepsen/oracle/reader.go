package oracle

import "math"

// Reader judges the records of one source one by one, in the order of its log. It keeps none of them, so a caller whose logs don't fit into
// memory can pass each window's events to Oracle.Rows when the window is final, and drop them.
type Reader struct {
	job     *job
	source  Source
	columns []string
	final   int64 // the watermark minus the allowed lateness
	// farOff has the log times of the last events, as far back as all are more than an hour ahead of theirs.
	farOff []int64
}

// Reader returns a reader at the start of a source. columns are as in Partition.
func (o *Oracle) Reader(src Source, columns []string) *Reader {
	return &Reader{job: o.job, source: src, columns: columns, final: math.MinInt64}
}

// Final returns the time up to which windows are final, as far as this source goes: its later records are too late for those that end by
// then. That does not hold for a global window, nor for sessions, which later records can extend.
func (r *Reader) Final() int64 { return r.final }

// Read judges the next record. It returns its event, or else the Reason that an Aside has.
func (r *Reader) Read(rec Record) (e *Event, reason string) {
	in := &r.job.sources[r.source.Input]
	env, err := decode(in, r.columns, rec.Value)
	if err != nil {
		return nil, "invalid"
	}
	at, ok := in.when(env(in.timeField))
	if !ok {
		return nil, "invalid"
	}
	if rec.LogTime != NoLogTime && (in.futureKnown && at > rec.LogTime+in.maxFuture || in.pastKnown && at < rec.LogTime-in.maxPast) {
		return nil, "implausible"
	}
	final := r.final
	if shown, ok := r.clock(in, at, rec.LogTime); ok {
		r.final = max(final, shown-in.outOfOrderness-r.job.lateness)
	}
	e, reason = in.judge(env)
	if e == nil {
		return nil, reason
	}
	for _, w := range r.job.window.spans(at) {
		if r.job.window.kind == global || w.end > final {
			e.spans = append(e.spans, w)
		}
	}
	if len(e.spans) == 0 {
		return nil, "late"
	}
	e.time, e.source, e.offset = at, r.source, rec.Offset
	return e, ""
}

// clock returns the time that an event lets the watermark follow, if any.
func (r *Reader) clock(in *source, at, logTime int64) (shown int64, ok bool) {
	const skew, hour = 5_000, 3_600_000
	switch {
	case !in.capped || logTime == NoLogTime || at <= logTime+skew:
		r.farOff = nil
		return at, true
	case at <= logTime+hour:
		r.farOff = nil
		return logTime, true
	}
	r.farOff = append(r.farOff, logTime)
	return logTime, logTime >= r.farOff[0]+skew
}

// judge takes a record through where, key and arguments; the outcome is "", "filtered" or "invalid".
func (in *source) judge(env func(string) Value) (*Event, string) {
	if in.where != nil {
		v, err := in.where(env)
		switch {
		case err != nil:
			return nil, "invalid"
		case v.Kind == Null || v.Kind == Absent || v.Kind == Bool && !v.Bool:
			return nil, "filtered"
		case v.Kind != Bool:
			return nil, "invalid"
		}
	}
	e := &Event{}
	for _, k := range in.key {
		v, err := k.expr(env)
		if err != nil || v.Kind == Absent || v.Kind == Other || !v.usable() {
			return nil, "invalid"
		}
		e.key = append(e.key, v)
		e.keyID += v.identity() + "\x00"
	}
	for _, a := range in.aggregates {
		if a.arg == nil {
			e.args = append(e.args, Value{Kind: Null})
			continue
		}
		v, err := a.arg(env)
		if err != nil {
			return nil, "invalid"
		}
		if v, err = a.accept(v); err != nil {
			return nil, "invalid"
		}
		e.args = append(e.args, v)
	}
	return e, ""
}
