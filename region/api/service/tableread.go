package service

import (
	"bytes"
	"container/heap"
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	crdttable "github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/keyspace/table"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/answer"
	"github.com/watershed-db/watershed/region/api/read"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard/tables"
)

// tablePage is how many keys of a table are read at once from each shard.
const tablePage = 64

// GetValue implements the service.
func (s stateService) GetValue(ctx context.Context, in *watershedv1.GetValueRequest) (*watershedv1.GetValueResponse, error) {
	s.warnIfStale(ctx)
	e, err := s.table(ctx, in.GetTable())
	if err != nil {
		return nil, err
	}
	key, err := tableKey(in.GetKey())
	if err != nil {
		return nil, err
	}
	id := e.TableID()
	out, err := s.readTable(ctx, e.Table, &regionv1.ReadTableRequest{
		Deployment: s.o.Deployment, Shard: uint32(table.ShardOf(id, key, s.o.Router.Shards())), Table: id[:], Key: key,
		Local: in.GetConsistency() == watershedv1.Consistency_CONSISTENCY_LOCAL, Element: in.Element, Page: in.GetPage(),
	})
	if err == nil && in.Page == nil {
		err = wholeSet(e.Name, out.GetAnswer().GetValue())
	}
	return out.GetAnswer(), err
}

// ReadTable implements the service.
func (s shardService) ReadTable(ctx context.Context, in *regionv1.ReadTableRequest) (*regionv1.ReadTableResponse, error) {
	r, err := s.replica(in.GetDeployment(), in.GetShard())
	if err != nil {
		return nil, err
	}
	if len(in.GetTable()) != len(table.ID{}) {
		return nil, status.Errorf(codes.InvalidArgument, "malformed read request: the table id has %d bytes, expected %d", len(in.GetTable()), len(table.ID{}))
	}
	if !in.GetLocal() {
		if err := r.LinearizableFor(ctx, router.TermProof(ctx)); err != nil {
			return nil, err
		}
	}
	d, ok := r.State().Told().Get(table.ID(in.GetTable()))
	if !ok {
		return nil, status.Errorf(codes.Unavailable, "shard %d has not received the table's definition yet, or the table was dropped. If the table still exists, try again", in.GetShard())
	}
	out, err := s.readTableHere(ctx, r, d, in)
	return out, s.ownerError(err)
}

// readTable reads a table on one shard, from any node that can.
func (s *Server) readTable(ctx context.Context, d table.Def, in *regionv1.ReadTableRequest) (out *regionv1.ReadTableResponse, err error) {
	id := keyspace.ShardID(in.GetShard())
	ask := func(ctx context.Context, there grpc.ClientConnInterface) (err error) {
		out, err = regionv1.NewShardServiceClient(there).ReadTable(ctx, in)
		return err
	}
	if in.GetLocal() {
		if here := s.o.Router.Replica(id); here != nil {
			return s.readTableHere(ctx, here, d, in)
		}
		err = s.reads.AtHolder(id, func(_ router.Node, there *grpc.ClientConn) error { return ask(ctx, there) })
		return out, err
	}
	inThisRegion := func(ctx context.Context) error {
		return s.ownerError(s.o.Router.ReadAtLeader(ctx, id, read.LeaderWithin, func(ctx context.Context, here *replica.Replica, there *grpc.ClientConn) (err error) {
			if here == nil {
				return ask(ctx, there)
			}
			if err = here.LinearizableFor(ctx, group.TermProof{}); err == nil {
				out, err = s.readTableHere(ctx, here, d, in)
			}
			return err
		}))
	}
	// The search for the owner begins with this region. Its time starts after that response, which a busy shard may delay.
	// Whether another region is only busy can't be told from here.
	first, isFirst := inThisRegion(ctx), true
	ctx, cancel := context.WithTimeout(ctx, read.LeaderWithin)
	defer cancel()
	err = workflow.SeekOwner(ctx, s.o.Region, s.Workflows.LaterOwner(id), s.o.Conns.ShortestTry, func(ctx context.Context, region string) error {
		switch {
		case isFirst:
			isFirst = false
			return first
		case region == s.o.Region:
			return inThisRegion(ctx)
		}
		return s.AtRegion(ctx, region, ask)
	})
	return out, err
}

// readTableHere reads a table from this node's replica.
func (s *Server) readTableHere(ctx context.Context, r *replica.Replica, d table.Def, in *regionv1.ReadTableRequest) (out *regionv1.ReadTableResponse, err error) {
	of, ok := d.Type.CRDT()
	if !ok {
		return s.readOwnedHere(ctx, r, d, in)
	}
	snap, err := r.Snapshot()
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, snap.Close()) }()
	id := table.ID(in.GetTable())
	if len(in.GetKey()) > 0 {
		answer := &watershedv1.GetValueResponse{Region: s.o.Region, AppliedIndex: snap.Index, StalenessMs: r.Staleness().Milliseconds()}
		return &regionv1.ReadTableResponse{Answer: answer}, readKey(snap.Tables(), d, in, answer)
	}
	if d.Parts > 0 {
		return scanSets(snap.Tables(), id, of, in.GetFrom())
	}
	out = &regionv1.ReadTableResponse{}
	size := 0
	next, err := snap.Tables().Scan(id, of, in.GetFrom(), tablePage, func(key []byte, v crdttable.Value) error {
		if size >= answer.PageBytes {
			out.Next = key
			return errPageFull
		}
		if v.Empty(snap.Tables().Floor) {
			return nil
		}
		shown, err := toTableValue(key, v)
		if shown != nil {
			out.Values, out.Keys = append(out.Values, shown), append(out.Keys, key)
			size += len(v.Append(nil))
		}
		return err
	})
	if errors.Is(err, errPageFull) {
		return out, nil
	}
	out.Next = next
	return out, err
}

// errPageFull ends the reading of a page.
var errPageFull = errors.New("table scan stopped early: the page is full (not a failure)")

// readKey fills in what an answer says of one key.
func readKey(view tables.View, d table.Def, in *regionv1.ReadTableRequest, answer *watershedv1.GetValueResponse) (err error) {
	id, key := table.ID(in.GetTable()), in.GetKey()
	of, _ := d.Type.CRDT()
	if d.Parts > 0 && in.Element == nil {
		answer.Value, err = setPage(view, id, of, key, in.GetPage())
		return err
	}
	v, err := view.Value(id, of, d.RowKey(key, in.GetElement()))
	if err != nil {
		return err
	}
	if d.Parts > 0 {
		answer.Value, err = onlyElement(key, v, in.GetElement())
	} else {
		answer.Value, err = toTableValue(key, v)
	}
	switch v := v.(type) {
	case *crdttable.Register:
		answer.Time = uint64(v.Stamp().Time)
	case *crdttable.LWWSet:
		if in.Element != nil {
			stamp, _ := v.Stamp(in.GetElement())
			answer.Time = uint64(stamp.Time)
		}
	case *crdttable.Set:
		if in.Element != nil {
			answer.Observed = lists.Map(v.Inserts(in.GetElement()), fromID)
		}
	}
	return err
}

// elementSet is a value of either type of set.
type elementSet interface{ Elements() []string }

func setValue(key []byte, elements []string, nextPage uint32) (*watershedv1.TableValue, error) {
	name, err := keyValue(key)
	page := &watershedv1.Elements{Elements: lists.Map(elements, func(e string) []byte { return []byte(e) }), NextPage: nextPage}
	return &watershedv1.TableValue{Key: name, Kind: &watershedv1.TableValue_Elements{Elements: page}}, err
}

// toTableValue returns a key's value for callers, or nil if there is none. A counter without operations is 0.
func toTableValue(key []byte, v crdttable.Value) (*watershedv1.TableValue, error) {
	name, err := keyValue(key)
	if err != nil {
		return nil, err
	}
	out := &watershedv1.TableValue{Key: name}
	switch v := v.(type) {
	case *crdttable.Counter:
		out.Kind = &watershedv1.TableValue_Count{Count: toCount(v.Total())}
	case *crdttable.Register:
		b, ok := v.Get()
		if !ok {
			return nil, nil
		}
		out.Kind = &watershedv1.TableValue_Bytes{Bytes: b}
	case elementSet:
		if elements := v.Elements(); len(elements) > 0 {
			return setValue(key, elements, 0)
		}
		return nil, nil
	default:
		return nil, status.Errorf(codes.Internal, "a value of %T", v)
	}
	return out, nil
}

func toCount(sum crdttable.Sum) *watershedv1.Value {
	if i, ok := sum.Int64(); ok {
		return &watershedv1.Value{Kind: &watershedv1.Value_Int{Int: i}}
	}
	return &watershedv1.Value{Kind: &watershedv1.Value_Big{Big: sum.String()}}
}

// tableCursor is the position of a scan on one shard.
type tableCursor struct {
	in   *regionv1.ReadTableRequest
	page *regionv1.ReadTableResponse // the part that was not sent yet
}

// Before orders cursors by their next keys.
func (c *tableCursor) Before(o *tableCursor) bool {
	return bytes.Compare(c.page.GetKeys()[0], o.page.GetKeys()[0]) < 0
}

// valueWork estimates the work for one value of a table's scan. The scan's node pays it, since the call for a page has a short deadline.
const valueWork = 3 * time.Microsecond

// fill reads pages until one holds a key. It returns false if the shard has no more.
func (s *Server) fill(ctx context.Context, d table.Def, c *tableCursor) (more bool, err error) {
	for len(c.page.GetKeys()) == 0 {
		if c.page != nil && len(c.page.GetNext()) == 0 {
			return false, nil
		}
		if c.page != nil {
			c.in.From = c.page.GetNext()
		}
		c.page, err = s.readTable(ctx, d, c.in)
		if err != nil {
			return false, s.o.Router.Status(err)
		}
		if len(c.page.GetKeys()) != len(c.page.GetValues()) {
			return false, status.Error(codes.Internal, "internal error: another node's table scan response has different numbers of keys and values")
		}
		if err := s.o.Readers.Cores.Spend(ctx, time.Duration(len(c.page.GetKeys()))*valueWork); err != nil {
			return false, err
		}
	}
	return true, nil
}

// ScanTable implements the service.
func (s stateService) ScanTable(in *watershedv1.ScanTableRequest, stream watershedv1.StateService_ScanTableServer) error {
	ctx, cancel := context.WithTimeout(stream.Context(), read.ScanWithin)
	defer cancel()
	s.warnIfStale(ctx)
	e, err := s.table(ctx, in.GetTable())
	if err != nil {
		return err
	}
	var from []byte
	if in.GetFrom() != nil {
		if from, err = tableKey(in.GetFrom()); err != nil {
			return err
		}
	}
	id := e.TableID()
	place, err := s.o.Readers.Admit(ctx, s.o.Router.Shards())
	if err != nil {
		return err
	}
	defer place.Release()
	cursors := make([]*tableCursor, s.o.Router.Shards())
	filling, fillCtx := errgroup.WithContext(ctx)
	filling.SetLimit(read.AskAtOnce)
	for i := range cursors {
		c := &tableCursor{in: &regionv1.ReadTableRequest{
			Deployment: s.o.Deployment, Shard: uint32(i), Table: id[:], From: from,
			Local: in.GetConsistency() == watershedv1.Consistency_CONSISTENCY_LOCAL,
		}}
		cursors[i] = c
		filling.Go(func() error { _, err := s.fill(fillCtx, e.Table, c); return err })
	}
	if err := filling.Wait(); err != nil {
		return err
	}
	return s.mergeTables(ctx, e.Table, cursors, in, func(m *watershedv1.ScanTableResponse) error {
		return place.Send(func() error { return stream.Send(m) })
	})
}

// mergeTables sends the values of filled cursors in order of keys.
func (s *Server) mergeTables(ctx context.Context, d table.Def, cursors []*tableCursor, in *watershedv1.ScanTableRequest,
	send func(*watershedv1.ScanTableResponse) error,
) error {
	out, limit := &watershedv1.ScanTableResponse{}, int(in.GetLimit())
	live := lists.Heap[*tableCursor](slices.DeleteFunc(cursors, func(c *tableCursor) bool { return len(c.page.GetKeys()) == 0 }))
	heap.Init(&live)
	for sent, size := 1, 0; len(live) > 0; sent++ {
		least := live[0]
		v := least.page.GetValues()[0]
		if !in.GetPaged() {
			if err := wholeSet(d.Name, v); err != nil {
				return err
			}
		}
		least.page.Keys, least.page.Values = least.page.GetKeys()[1:], least.page.GetValues()[1:]
		out.Values = append(out.Values, v)
		if size += proto.Size(v); size >= answer.PageBytes || len(out.GetValues()) >= read.BatchRows {
			if err := send(out); err != nil {
				return err
			}
			out, size = &watershedv1.ScanTableResponse{}, 0
		}
		if sent == limit {
			break
		}
		switch more, err := s.fill(ctx, d, least); {
		case err != nil:
			return err
		case more:
			heap.Fix(&live, 0)
		default:
			heap.Pop(&live)
		}
	}
	out.End = true
	return send(out)
}
