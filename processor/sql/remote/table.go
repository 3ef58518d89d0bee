package remote

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql/query"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// safeKey is a length that the node takes for a key, whatever its bytes are. It would refuse a much longer one instead of finding no value.
const safeKey = 2000

// shape is what the types of tables with the same columns have in common.
type shape uint8

const (
	unknown shape = iota
	owned
	counter
	register
	set // has a row for each element
)

var shapes = map[string]shape{"owned": owned, "counter": counter, "updown": counter, "register": register, "set": set, "lww-set": set}

// table is a table as it was listed.
type table struct {
	state watershedv1.StateServiceClient
	name  string
	shape shape
}

func (s source) table(listed *watershedv1.Table) query.Relation {
	t := table{s.state, listed.GetName(), shapes[listed.GetType()]}
	columns := []query.Column{{Name: "key", Type: textType}, {Name: "value", Type: textType}}
	switch t.shape {
	case unknown:
		return query.Relation{Name: t.name, Table: true, NoRows: fmt.Sprintf("table %s is of type %s, which this build can't read", t.name, listed.GetType())}
	case owned:
		columns = append(columns, query.Column{Name: "version", Type: textType}, query.Column{Name: "expires", Type: timeType})
	case counter:
		columns[1].Type = sqltype.Type{Kind: sqltype.Decimal}
	}
	scan := func(ctx context.Context, s query.Scan) error { return scanError(t.scan(ctx, s)) }
	return query.Relation{Name: t.name, Table: true, Columns: columns, Scan: scan}
}

func (t table) scan(ctx context.Context, s query.Scan) error {
	bound := s.Bounds[0]
	keys := spellings(bound.Values)
	if keys == nil || len(keys) > maxKeys || slices.ContainsFunc(keys, func(k crdt.Value) bool { return len(k.Text()) > safeKey }) {
		return t.between(ctx, bound.Low, bound.High, s)
	}
	for _, key := range keys {
		if err := t.get(ctx, key, s); err != nil {
			return err
		}
	}
	return nil
}

func (t table) get(ctx context.Context, key crdt.Value, s query.Scan) error {
	var header metadata.MD
	answer, err := t.state.GetValue(ctx, &watershedv1.GetValueRequest{Table: t.name, Key: message(key), Page: new(uint32)}, largeAnswers, grpc.Header(&header))
	warnIfStale(s, header)
	v := answer.GetValue()
	if err != nil || v == nil {
		return err
	}
	if count := v.GetCount(); count == nil || count.GetInt() != 0 || count.GetBig() != "" {
		return t.pass(ctx, v, s)
	}
	// A counter that was never written is 0 too, but has no row. Only a scan tells them apart.
	return t.stream(ctx, s, &watershedv1.ScanTableRequest{Table: t.name, From: message(key), Limit: 1}, func(next *watershedv1.TableValue) error {
		if k, err := read(next.GetKey(), sqltype.Type{Kind: sqltype.Any}); err != nil || crdt.Compare(k, key) != 0 {
			return err
		}
		return t.pass(ctx, next, s)
	})
}

// between reads the keys from low to high. Those that are no texts come first, and in another order than their texts, so it reads all
// of them.
func (t table) between(ctx context.Context, low, high crdt.Value, s query.Scan) error {
	errBelow, errAbove := errors.New("internal signal: the key is below the scanned range"), errors.New("internal signal: the key is above the scanned range")
	each := func(v *watershedv1.TableValue) error {
		switch key, isText := v.GetKey().GetKind().(*watershedv1.Value_Text); {
		case isText && key.Text < low.Text() && len(low.Text()) <= safeKey:
			return errBelow
		case isText && key.Text > high.Text() && !high.IsNull():
			return errAbove
		}
		return t.pass(ctx, v, s)
	}
	err := t.stream(ctx, s, &watershedv1.ScanTableRequest{Table: t.name}, each)
	if errors.Is(err, errBelow) {
		err = t.stream(ctx, s, &watershedv1.ScanTableRequest{Table: t.name, From: message(low)}, each)
	}
	if errors.Is(err, errAbove) {
		return nil
	}
	return err
}

func (t table) stream(ctx context.Context, s query.Scan, in *watershedv1.ScanTableRequest, each func(*watershedv1.TableValue) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	in.Paged = true
	stream, err := t.state.ScanTable(ctx, in, largeAnswers)
	if err == nil {
		warnIfStreamStale(s, stream)
	}
	for err == nil {
		var m *watershedv1.ScanTableResponse
		m, err = stream.Recv()
		for _, v := range m.GetValues() {
			if err := each(v); err != nil {
				return err
			}
		}
		if m.GetEnd() {
			_, _ = stream.Recv() // the end of the stream, lest the node count the call as cancelled
			return nil
		}
	}
	return early(err)
}

// pass gives the rows of one key to the query.
func (t table) pass(ctx context.Context, v *watershedv1.TableValue, s query.Scan) error {
	key, err := read(v.GetKey(), textType)
	if err != nil {
		return err
	}
	if shapeOf(v) != t.shape {
		return query.ErrChanged
	}
	switch t.shape {
	case owned:
		row := []crdt.Value{key, textOf(v.GetBytes()), crdt.Text(fmt.Sprintf("%d.%d", v.GetVersion().GetEpoch(), v.GetVersion().GetPosition())), {}}
		if v.ExpiresMs != nil {
			row[3] = query.Time(v.GetExpiresMs())
		}
		return s.Row(row)
	case counter:
		count, err := read(v.GetCount(), numberType)
		if err != nil {
			return err
		}
		return s.Row([]crdt.Value{key, count})
	case register:
		return s.Row([]crdt.Value{key, textOf(v.GetBytes())})
	}
	for page := v.GetElements(); ; {
		for _, element := range page.GetElements() {
			if err := s.Row([]crdt.Value{key, textOf(element)}); err != nil {
				return err
			}
		}
		if page.GetNextPage() == 0 {
			return nil
		}
		answer, err := t.state.GetValue(ctx, &watershedv1.GetValueRequest{Table: t.name, Key: v.GetKey(), Page: &page.NextPage}, largeAnswers)
		if err != nil {
			return err
		}
		page = answer.GetValue().GetElements()
	}
}

func shapeOf(v *watershedv1.TableValue) shape {
	switch {
	case v.GetCount() != nil:
		return counter
	case v.GetElements() != nil:
		return set
	case v.GetVersion() != nil:
		return owned
	}
	return register
}

// textOf returns bytes as a text. Those that PostgreSQL's text can't hold are written as its bytea is.
func textOf(b []byte) crdt.Value {
	if s := string(b); utf8.ValidString(s) && !strings.Contains(s, "\x00") {
		return crdt.Text(s)
	}
	return crdt.Text(`\x` + hex.EncodeToString(b))
}
