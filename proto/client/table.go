package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

var (
	// ErrOutcomeUnknown says that a write may or may not have been applied. Making it again counts as a new write.
	ErrOutcomeUnknown = errors.New("the outcome of the write is unknown: it may or may not have been applied, so repeating it could apply it twice")
	// ErrCompare says that a key's value was not as a compare-and-set expected; nothing was changed.
	ErrCompare = errors.New("compare-and-set failed: the key does not have the expected value")
)

// Table reads and writes a table of the deployment. It is safe for concurrent use, as are several Tables for one table.
// Each write counts once, however many tries it takes to reach a node that answers. Writes fail with ErrOutcomeUnknown if
// the time ran out while one was in progress; after any other error nothing was written.
type Table struct {
	c    *Client
	name string
}

// Table returns a table by name. If it does not exist, its calls fail with NOT_FOUND.
func (c *Client) Table(name string) *Table { return &Table{c, name} }

// Expect says what a compare-and-set expects of a key's value. The zero Expect expects that there is none.
type Expect struct {
	Version *watershedv1.Version // that the value has, as a read or a write gave it
	Value   []byte               // otherwise the value it must equal, if not nil
}

// Put sets the value of a key of an owned table or a register. The version is nil for a register.
func (t *Table) Put(ctx context.Context, key string, value []byte) (*watershedv1.Version, error) {
	return t.write(ctx, key, nil, &watershedv1.WriteRequest{Operation: &watershedv1.WriteRequest_Put{Put: value}})
}

// CompareAndSet sets the value of a key of an owned table, if what is there is as expected. Otherwise it fails with ErrCompare,
// and version is what is there, nil for nothing.
func (t *Table) CompareAndSet(ctx context.Context, key string, expect Expect, value []byte) (version *watershedv1.Version, err error) {
	set := &watershedv1.CompareAndSet{Put: value}
	switch {
	case expect.Version != nil:
		set.Expect = &watershedv1.CompareAndSet_Version{Version: expect.Version}
	case expect.Value != nil:
		set.Expect = &watershedv1.CompareAndSet_Value{Value: expect.Value}
	default:
		set.Expect = &watershedv1.CompareAndSet_Absent{Absent: true}
	}
	return t.write(ctx, key, nil, &watershedv1.WriteRequest{Operation: &watershedv1.WriteRequest_CompareAndSet{CompareAndSet: set}})
}

// Delete removes the value of a key of an owned table or a register, if it has one.
func (t *Table) Delete(ctx context.Context, key string) error {
	_, err := t.write(ctx, key, nil, &watershedv1.WriteRequest{Operation: &watershedv1.WriteRequest_Delete{Delete: &watershedv1.Delete{}}})
	return err
}

// Increment adds to a counter; one that only grows refuses negative amounts.
func (t *Table) Increment(ctx context.Context, key string, by int64) error {
	_, err := t.write(ctx, key, nil, &watershedv1.WriteRequest{Operation: &watershedv1.WriteRequest_Increment{Increment: by}})
	return err
}

// Add adds an element to a set.
func (t *Table) Add(ctx context.Context, key string, element []byte) error {
	_, err := t.write(ctx, key, element, &watershedv1.WriteRequest{Operation: &watershedv1.WriteRequest_Add{Add: element}})
	return err
}

// Remove removes an element from a set, as far as the answering region knows of it.
func (t *Table) Remove(ctx context.Context, key string, element []byte) error {
	_, err := t.write(ctx, key, element, &watershedv1.WriteRequest{Operation: &watershedv1.WriteRequest_Remove{Remove: element}})
	return err
}

func textKey(key string) *watershedv1.Value {
	return &watershedv1.Value{Kind: &watershedv1.Value_Text{Text: key}}
}

// Get returns the value of a key, nil if it has none. It reads all pages of a set.
func (t *Table) Get(ctx context.Context, key string) (*watershedv1.TableValue, error) {
	v, err := t.Page(ctx, key, 0)
	if err == nil {
		err = t.complete(ctx, v)
	}
	if err != nil {
		return nil, err
	}
	return v, nil
}

// Page is Get for one page of a large set: 0 is the first, and the NextPage of its Elements names the next, or is 0. An element that
// is in the set all the while is on exactly one page. Any other value is one page.
func (t *Table) Page(ctx context.Context, key string, page uint32) (*watershedv1.TableValue, error) {
	return t.page(ctx, textKey(key), page)
}

func (t *Table) page(ctx context.Context, key *watershedv1.Value, page uint32) (*watershedv1.TableValue, error) {
	out, err := t.c.getValue(ctx, &watershedv1.GetValueRequest{Table: t.name, Key: key, Page: &page})
	return out.GetValue(), err
}

// complete adds the later pages to the first page of a set.
func (t *Table) complete(ctx context.Context, v *watershedv1.TableValue) error {
	all := v.GetElements()
	if all.GetNextPage() == 0 {
		return nil
	}
	for all.GetNextPage() > 0 {
		more, err := t.page(ctx, v.GetKey(), all.GetNextPage())
		if err != nil {
			return err
		}
		all.Elements, all.NextPage = append(all.Elements, more.GetElements().GetElements()...), more.GetElements().GetNextPage()
	}
	slices.SortFunc(all.GetElements(), bytes.Compare)
	return nil
}

// Contains reports whether a set has an element. In a table with parts it reads only one part.
func (t *Table) Contains(ctx context.Context, key string, element []byte) (bool, error) {
	out, err := t.c.getValue(ctx, &watershedv1.GetValueRequest{Table: t.name, Key: textKey(key), Element: append([]byte{}, element...)})
	if v := out.GetValue(); v != nil && v.GetElements() == nil {
		return false, status.Errorf(codes.InvalidArgument, "the values of table %s are not sets, so Contains can't be used on this table", t.name)
	}
	_, in := slices.BinarySearchFunc(out.GetValue().GetElements().GetElements(), element, bytes.Compare)
	return in, err
}

func (c *Client) getValue(ctx context.Context, in *watershedv1.GetValueRequest) (*watershedv1.GetValueResponse, error) {
	return ask(ctx, c, quick, watershedv1.NewStateServiceClient, watershedv1.StateServiceClient.GetValue, in)
}

// Scan calls each with the table's keys and values in key order, starting at a key: at most limit of them, or all for 0.
// Each value, or page of a set, is from some moment during the call. It fails with ErrCutShort if the answer broke off midway, and returns an
// error from each unchanged. each may keep its arguments.
func (t *Table) Scan(ctx context.Context, from string, limit int, each func(*watershedv1.TableValue) error) error {
	in := &watershedv1.ScanTableRequest{Table: t.name, Limit: uint32(limit), Paged: true}
	if from != "" {
		in.From = textKey(from)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var stream watershedv1.StateService_ScanTableClient
	var first *watershedv1.ScanTableResponse
	err := t.c.call(ctx, whole, func(opening context.Context, cc *grpc.ClientConn) (err error) {
		reading, stop := context.WithCancel(ctx)
		inTime := context.AfterFunc(opening, stop)
		if stream, err = watershedv1.NewStateServiceClient(cc).ScanTable(reading, in); err == nil {
			first, err = stream.Recv()
		}
		if !inTime() && err == nil {
			err = opening.Err()
		}
		if err != nil {
			stop()
			return brokeOff(err)
		}
		context.AfterFunc(ctx, stop)
		return nil
	})
	for m := first; err == nil; {
		for _, v := range m.GetValues() {
			if err := t.complete(ctx, v); err != nil {
				return fmt.Errorf("%w: %w", ErrCutShort, err)
			}
			if err := each(v); err != nil {
				return err
			}
		}
		if m.GetEnd() {
			return nil
		}
		if m, err = stream.Recv(); err != nil {
			err = fmt.Errorf("%w: %w", ErrCutShort, inWords(brokeOff(err)))
		}
	}
	return err
}
