package read

import (
	"bytes"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/apivalue"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rowid"
	"github.com/watershed-db/watershed/processor/rows"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/answer"
	"github.com/watershed-db/watershed/region/shard"
)

const (
	// MaxKeys bounds the keys that a text filter may stand for. If there are more, rows are filtered instead.
	MaxKeys = 64
	// MaxSeen bounds the points that a client can ask an answer to reflect.
	MaxSeen = 1 << 12
)

// selection is a request's choice of rows, checked against its job.
type selection struct {
	spec   *plan.Stage
	local  bool // consistency
	closed bool
	// omitPoints says that the caller needs no points in the shards' states.
	omitPoints bool
	// from and to bound the rows' window starts: [from, to).
	from, to int64
	// endsAfter bounds their window ends. It is nil without a bound.
	endsAfter *int64
	// allowed holds the allowed values of each part of the public key, or nil for any.
	allowed [][]crdt.Value
	// least and greatest bound its first part, and are null for no bound.
	least, greatest crdt.Value
	// keys are the only keys that can match, encoded and sorted, if the request gives every part of the key. Otherwise it is
	// nil. The keys of a select lack `row`, unless that is all they have.
	keys [][]byte
	seen []*watershedv1.SourcePoint
}

func newSelection(stage *plan.Stage, secret rowid.Secret, in *watershedv1.Selection) (*selection, error) {
	public := stage.Public()
	s := &selection{
		spec: stage, closed: in.GetClosed(), from: crdt.MinTime, to: crdt.MaxTime, allowed: make([][]crdt.Value, len(public.Key)),
		local: in.GetConsistency() == watershedv1.Consistency_CONSISTENCY_LOCAL && in.GetComplete() == nil,
		seen:  in.GetSeen(), omitPoints: in.GetOmitPoints(), endsAfter: in.EndsAfterMs,
	}
	if in.FromMs != nil {
		s.from = in.GetFromMs()
	}
	if in.ToMs != nil {
		s.to = in.GetToMs()
	}
	if len(s.seen) > MaxSeen {
		return nil, status.Errorf(codes.InvalidArgument, "the read request asks to wait for %d partition offsets, and the limit is %d: give fewer", len(s.seen), MaxSeen)
	}
	for _, f := range in.GetKey() {
		i := slices.Index(public.Key, f.GetName())
		if i < 0 {
			return nil, status.Errorf(codes.InvalidArgument, "%q is not part of the key of job %s, which has %q",
				f.GetName(), stage.Plan.Name, public.Key)
		}
		if s.allowed[i] != nil {
			return nil, status.Errorf(codes.InvalidArgument, "the key column %s is given more than once in the filter", f.GetName())
		}
		v, err := filterValue(f.GetValue())
		if err != nil {
			return nil, status.Errorf(codes.InvalidArgument, "the key's %s: %v", f.GetName(), err)
		}
		s.allowed[i] = filterValues(v, f.GetExact(), public.KeyColumns()[i].Type)
	}
	s.keys = s.enumerate(s.allowedInState(secret))
	return s, s.setKeyBounds(in)
}

// setKeyBounds takes those of a request, or else those of the values that its filter allows.
func (s *selection) setKeyBounds(in *watershedv1.Selection) error {
	if len(s.allowed) > 0 && s.allowed[0] != nil {
		s.least, s.greatest = slices.MinFunc(s.allowed[0], crdt.Compare), slices.MaxFunc(s.allowed[0], crdt.Compare)
	}
	for _, bound := range []struct {
		given *watershedv1.Value
		value *crdt.Value
	}{{in.GetLeastKey(), &s.least}, {in.GetGreatestKey(), &s.greatest}} {
		if bound.given == nil {
			continue
		}
		if len(s.allowed) == 0 {
			return status.Errorf(codes.InvalidArgument, "the request bounds the key, and job %s has none", s.spec.Plan.Name)
		}
		v, err := filterValue(bound.given)
		if err != nil {
			return status.Errorf(codes.InvalidArgument, "a bound of the key: %v", err)
		}
		*bound.value = v
	}
	return nil
}

// keyRange returns the bounds for the keys that shards store, which may begin with another part than the public key.
func (s *selection) keyRange() (keys rows.KeyRange) {
	if shown := s.spec.ShownMembers(); s.spec.Opaque && (len(shown) == 0 || shown[0] != 0) {
		return keys
	}
	if !s.least.IsNull() {
		keys.Least = s.least.AppendKey(nil)
	}
	if !s.greatest.IsNull() {
		keys.Greatest = s.greatest.AppendKey(nil)
	}
	return keys
}

// filterValue converts the value of a key filter. Unlike the key of a table, it may be a decimal.
func filterValue(v *watershedv1.Value) (crdt.Value, error) {
	if v.GetDecimal() != "" {
		return apivalue.Read(&watershedv1.Value{Decimal: v.GetDecimal()})
	}
	return answer.KeyValue(v)
}

// filterValues lists the values that a filter may stand for: a text also stands for the number, boolean or null that it spells.
func filterValues(v crdt.Value, exact bool, column plan.RowType) []crdt.Value {
	out := []crdt.Value{v}
	if exact || v.Kind() != crdt.KindText {
		return out
	}
	switch v.Text() {
	case "null":
		return append(out, crdt.Null())
	case "true":
		return append(out, crdt.Bool(true))
	case "false":
		return append(out, crdt.Bool(false))
	}
	n, err := crdt.ParseNumber(v.Text())
	if err != nil {
		return out
	}
	d, ok := crdt.ParseDecimal(v.Text())
	long := ok && (n.Kind() == crdt.KindBig || crdt.Compare(d, n) != 0) // n is not its key
	if long {
		out = append(out, d)
	}
	if n.Kind() != crdt.KindBig && (!long || column != plan.RowDecimal) { // there the nearest float is another key
		out = append(out, n)
	}
	return out
}

// allowedInState is allowed for the parts of the key that shards store.
func (s *selection) allowedInState(secret rowid.Secret) [][]crdt.Value {
	if !s.spec.Opaque {
		return s.allowed
	}
	allowed := make([][]crdt.Value, len(s.spec.Key))
	ids := s.allowed[len(s.allowed)-1]
	if ids == nil {
		for i, member := range s.spec.ShownMembers() {
			allowed[member] = s.allowed[i]
		}
		return allowed
	}
	key, err := s.spec.DecodeKey(rowid.NewMask(s.spec, secret).Reveal(ids[0].AppendKey(nil)))
	if err != nil { // no row has that id, so any key will do
		key = make([]crdt.Value, len(allowed))
	}
	return lists.Map(key, func(v crdt.Value) []crdt.Value { return []crdt.Value{v} })
}

// enumerate returns all keys that can match, or nil if a part of the key is not given or there are too many.
func (s *selection) enumerate(allowed [][]crdt.Value) [][]byte {
	keys := [][]byte{nil}
	if answer.Selects(s.spec) && len(allowed) > 1 {
		allowed = allowed[:len(allowed)-1]
	}
	for _, values := range allowed {
		if values == nil || len(keys)*len(values) > MaxKeys {
			return nil
		}
		var next [][]byte
		for _, k := range keys {
			for _, v := range values {
				next = append(next, v.AppendKey(slices.Clip(k)))
			}
		}
		keys = next
	}
	slices.SortFunc(keys, bytes.Compare)
	return slices.CompactFunc(keys, bytes.Equal)
}

// shards lists the shards that may have matching rows.
func (s *selection) shards(of keyspace.ShardRange) []keyspace.ShardID {
	if s.keys == nil || s.spec.KeyLookup() != nil || (s.spec.GroupsRows() && len(s.spec.Key) > 1) {
		return of.IDs()
	}
	out := lists.Map(s.keys, func(k []byte) keyspace.ShardID { return of.Of(s.homeOf(k)) })
	slices.Sort(out)
	return slices.Compact(out)
}

// homeOf returns what chooses the shard of one of the keys.
func (s *selection) homeOf(key []byte) []byte {
	if s.spec.Groups != nil {
		return s.spec.Groups.JoinKeyOf(key)
	}
	holder := s.spec
	if s.spec.Stored != nil {
		holder = s.spec.Stored.Holder
	}
	if placed := holder.Keys().Placed; placed != 0 {
		return placed.Of(key)
	}
	if len(s.spec.Key) > 1 { // it lacks a select's `row`
		return key
	}
	if s.spec.Stored != nil && holder.Keys().Grouped { // all records share the empty key
		return nil
	}
	return s.spec.Keys().HomeOf(key)
}

// span returns the window ends to read in a shard.
func (s *selection) span(g *shard.StageView) rows.Span {
	span := rows.Everything()
	span.Keys = s.keyRange()
	switch w := s.spec.Window; w.Kind {
	case keyspace.Tumbling, keyspace.Hopping, keyspace.Cumulative:
		span.From, span.To = lastBefore(w, s.from), lastBefore(w, s.to)
	case keyspace.Session:
		span.From = s.from
	}
	if s.endsAfter != nil {
		span.From = max(span.From, *s.endsAfter)
	}
	if s.closed {
		span.To = min(span.To, g.Closed())
	}
	return span
}

// lastBefore returns the end of the last window that starts before t. Infinite times stay infinite.
func lastBefore(w keyspace.Window, t int64) int64 {
	if t == crdt.MinTime || t == crdt.MaxTime {
		return t
	}
	return w.Original().EndOfLast(t - 1)
}

// wants reports whether a row inside the selection's span matches the selection.
func (s *selection) wants(r *rows.Row) bool {
	if !r.Global() && (r.Start < s.from || r.Start >= s.to && s.to != crdt.MaxTime) {
		return false
	}
	return s.wantsKey(r)
}

func (s *selection) wantsKey(r *rows.Row) bool {
	below := !s.least.IsNull() && crdt.Compare(r.KeyValues[0], s.least) < 0
	if below || (!s.greatest.IsNull() && crdt.Compare(r.KeyValues[0], s.greatest) > 0) {
		return false
	}
	for i, values := range s.allowed {
		if values != nil && !slices.ContainsFunc(values, func(v crdt.Value) bool { return crdt.Compare(v, r.KeyValues[i]) == 0 }) {
			return false
		}
	}
	return true
}
