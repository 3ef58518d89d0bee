package httpapi

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

var idempotencyKey = header{"Idempotency-Key", "SECONDS-TEXT: the Unix time of the first try, and a unique text. Retries with it count once"}

// keyedConn makes a new client's first write the only one of a session that follows from the request. So every node finds the same
// session for a retry, and no node has to remember keys: shards know their sessions.
type keyedConn struct {
	grpc.ClientConnInterface
	born    int64             // in ms
	request [sha256.Size]byte // the hash of the key, and of all that says what is written
}

func newKeyedConn(conn grpc.ClientConnInterface, r *http.Request, body []byte) (*keyedConn, error) {
	key := strings.Trim(r.Header.Get(idempotencyKey.name), `"`)
	digits, unique, _ := strings.Cut(key, "-")
	seconds, err := strconv.ParseUint(digits, 10, 33)
	if err != nil || unique == "" {
		return nil, invalidf("Idempotency-Key %.100q: want the Unix time in seconds, a dash and a unique string, such as 1772701200-order-4711", key)
	}
	// Nodes of all builds must agree on these bytes.
	request := fmt.Appendf(nil, "%x %x %x %x %x ", key, r.Method, r.URL.Path, r.Header.Get(ifMatch.name), r.Header.Get(ifNoneMatch.name))
	return &keyedConn{conn, int64(seconds) * 1000, sha256.Sum256(append(request, body...))}, nil
}

// Invoke implements grpc.ClientConnInterface.
func (c *keyedConn) Invoke(ctx context.Context, method string, in, out any, options ...grpc.CallOption) error {
	if write, ok := in.(*watershedv1.WriteRequest); ok { // a retry has read the insert of its first try, and no operation may observe itself
		write.Observed = slices.DeleteFunc(write.Observed, func(id *watershedv1.OperationID) bool {
			return proto.Equal(id.GetSession(), write.GetSession())
		})
	}
	err := c.ClientConnInterface.Invoke(ctx, method, in, out, options...)
	if opened, ok := out.(*watershedv1.OpenSessionResponse); ok && err == nil {
		return c.replaceSession(opened)
	}
	return err
}

// sameInEveryTry lists the types of tables whose operations follow from the request alone. Those of the others also hold what the try
// has read. Two regions must never take different operations under one id, so there each region has its own session.
var sameInEveryTry = []string{"counter", "updown", "owned"}

func (c *keyedConn) replaceSession(opened *watershedv1.OpenSessionResponse) error {
	if opened.GetSession().GetBornMs()-c.born >= opened.GetLifeMs() {
		return status.Errorf(codes.Aborted, "the Idempotency-Key is more than %d seconds old, so the server can't tell whether this write was already applied: read the value to find out",
			opened.GetLifeMs()/1000)
	}
	sum := c.request
	if !slices.Contains(sameInEveryTry, opened.GetType()) {
		sum = sha256.Sum256(append(sum[:], opened.GetRegion()...))
	}
	opened.Session = &watershedv1.WriteSession{BornMs: c.born, Nonce: binary.BigEndian.Uint64(sum[:])}
	return nil
}
