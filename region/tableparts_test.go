package region

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// The set has more bytes than the client takes in one message, and its shard is on one of two nodes.
func TestASetWithPartsIsReadInPagesByEveryKindOfClient(t *testing.T) {
	t.Parallel()
	c := scattered(t, 2, 2)
	ctx, web := t.Context(), c.curl(0)
	want := make([][]byte, 150)
	for i := range want {
		want[i] = fmt.Appendf(nil, "%016000d", i)
	}
	for _, kind := range []string{"set", "lww-set"} {
		if made := c.table(0, fmt.Sprintf("{name: %s, type: %[1]s, parts: 4096}", kind)); made.GetParts() != 4096 {
			t.Errorf("the table is shown as %v", made)
		}
		large := c.narrowClient(0).Table(kind)
		var writes errgroup.Group
		writes.SetLimit(8)
		for _, e := range want {
			writes.Go(func() error { return large.Add(ctx, "k", e) })
		}
		for _, key := range []string{"j", "k", "k\x00", "l"} {
			writes.Go(func() error { return large.Add(ctx, key, []byte("x")) })
		}
		if err := writes.Wait(); err != nil {
			t.Fatal(err)
		}
		for _, key := range []string{"j", "k"} {
			if err := large.Remove(ctx, key, []byte("x")); err != nil {
				t.Fatal(err)
			}
		}
		for node := range 2 {
			expectLargeSet(t, c.narrowClient(node).Table(kind), want)
		}
		c.expectSQL(c.prepareSQL(`SELECT count(*) FROM "`+kind+`" WHERE key = 'k'`), "[150]")
		c.expectSQL(c.prepareSQL(`SELECT count(*) FROM "`+kind+`"`), "[152]")
	}

	seen := 0
	for page := uint32(0); seen == 0 || page > 0; {
		var v output.TableValue
		if err := json.Unmarshal([]byte(web.expect("200 ", fmt.Sprint("GET /v1/tables/set/k?page=", page), "")[4:]), &v); err != nil || len(v.Elements) > 100 {
			t.Fatal(len(v.Elements), err)
		}
		seen, page = seen+len(v.Elements), v.NextPage
	}
	if seen != len(want) {
		t.Errorf("%d elements over HTTP", seen)
	}
	web.expect(`200 {"elements":["x"],"key":"l"}`, "GET /v1/tables/set/l?element=x", "")
	web.expect("404 ", "GET /v1/tables/set/k?element=x", "")
	web.expect("400 ", "GET /v1/tables/set/k?page=65536", "")

	state := watershedv1.NewStateServiceClient(c.conn(0))
	_, unpaged := state.GetValue(ctx, &watershedv1.GetValueRequest{Table: "set", Key: textOf("k")})
	stream, err := state.ScanTable(ctx, &watershedv1.ScanTableRequest{Table: "set"})
	if err == nil {
		_, err = stream.Recv()
	}
	if status.Code(unpaged) != codes.ResourceExhausted || status.Code(err) != codes.ResourceExhausted {
		t.Errorf("a caller who knows no pages gets %v and %v", unpaged, err)
	}
}

func expectLargeSet(t *testing.T, large *client.Table, want [][]byte) {
	t.Helper()
	whole := func(v *watershedv1.TableValue) bool {
		return slices.EqualFunc(v.GetElements().GetElements(), want, bytes.Equal)
	}
	if v, err := large.Get(t.Context(), "k"); err != nil || !whole(v) {
		t.Errorf("%d elements, %v", len(v.GetElements().GetElements()), err)
	}
	if v, err := large.Get(t.Context(), "j"); v != nil || err != nil {
		t.Errorf("an emptied set is %v, %v", v, err)
	}
	var keys []string
	err := large.Scan(t.Context(), "", 0, func(v *watershedv1.TableValue) error {
		keys = append(keys, fmt.Sprintf("%q %t", v.GetKey().GetText(), whole(v)))
		return nil
	})
	if got := strings.Join(keys, ", "); err != nil || got != `"k" true, "k\x00" false, "l" false` {
		t.Errorf("a scan gives %s, %v", got, err)
	}
	for element, has := range map[string]bool{string(want[7]): true, "x": false, "": false} {
		if in, err := large.Contains(t.Context(), "k", []byte(element)); in != has || err != nil {
			t.Errorf("it contains %.9q: %t, %v", element, in, err)
		}
	}
}

func TestAFullSetSaysWhatToDo(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 1)
	for name, x := range map[string]struct{ field, advice string }{"plain": {"", "with `parts: 4096`"}, "parted": {"parts: 2", "more `parts`"}} {
		c.table(0, "name: "+name+"\ntype: set\nvalue: {max_bytes: 50}\n"+x.field)
		err := c.narrowClient(0).Table(name).Add(t.Context(), "k", make([]byte, 50))
		if status.Code(err) != codes.FailedPrecondition || !strings.Contains(err.Error(), x.advice) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
