package service

import (
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	crdttable "github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/keyspace/table"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/answer"
	"github.com/watershed-db/watershed/region/shard/tables"
)

// setPage returns a page of a set with parts, or nil if the set is empty. A page's number is that of its first part.
func setPage(view tables.View, id table.ID, of crdttable.Type, key []byte, page uint32) (*watershedv1.TableValue, error) {
	if page >= table.MaxParts {
		return nil, status.Errorf(codes.InvalidArgument, "invalid page %d: expected 0, or the next_page of a previous response", page)
	}
	elements, next, err := view.Elements(id, of, key, uint16(page), answer.PageBytes)
	if err != nil || len(elements) == 0 && page == 0 {
		return nil, err
	}
	return setValue(key, elements, uint32(next))
}

// onlyElement returns what a caller gets of a part when it asks for one element: a set of that element, or nil.
func onlyElement(key []byte, part crdttable.Value, element []byte) (*watershedv1.TableValue, error) {
	if _, in := slices.BinarySearch(part.(elementSet).Elements(), string(element)); !in {
		return nil, nil
	}
	return setValue(key, []string{string(element)}, 0)
}

// scanSets returns the next keys of a table with parts, each with its set's first page.
func scanSets(view tables.View, id table.ID, of crdttable.Type, from []byte) (*regionv1.ReadTableResponse, error) {
	out := &regionv1.ReadTableResponse{}
	for keys, size := 0, 0; ; keys++ {
		key, err := view.NextSet(id, from)
		if err != nil || key == nil || keys == tablePage || size >= answer.PageBytes {
			out.Next = key
			return out, err
		}
		v, err := setPage(view, id, of, key, 0)
		if err != nil {
			return nil, err
		}
		if v != nil {
			out.Values, out.Keys = append(out.Values, v), append(out.Keys, key)
			size += proto.Size(v)
		}
		from = table.AfterParts(key)
	}
}

// wholeSet fails if v is only a page of a set. A caller who knows no pages would take that for all.
func wholeSet(name string, v *watershedv1.TableValue) error {
	if v.GetElements().GetNextPage() == 0 {
		return nil
	}
	return status.Errorf(codes.ResourceExhausted, "table %s: the set of key %.100s takes more than %d bytes: read it in pages, "+
		"with `page` of GetValue or `paged` of ScanTable", name, v.GetKey(), answer.PageBytes)
}
