package httpapi

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"unicode/utf8"

	"github.com/spf13/pflag"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

var (
	ifMatch     = header{"If-Match", "write only if the value has this ETag; for owned tables"}
	ifNoneMatch = header{"If-None-Match", "with *, write only if the key has no value; for owned tables"}
)

// valueQuery holds the parameters of a read of one key.
type valueQuery struct {
	page    uint32
	element string
}

// Flags implements flagged.
func (q *valueQuery) Flags(flags *pflag.FlagSet) {
	flags.Uint32Var(&q.page, "page", 0, "of a large set: the next_page of the answer before")
	flags.StringVar(&q.element, "element", "", "of a set: answer with this element alone, or with 404")
}

func (a *API) serveValue(w http.ResponseWriter, r *http.Request) error {
	var q valueQuery
	if err := readURL(r.URL, &q); err != nil {
		return err
	}
	table, key := r.PathValue("table"), r.PathValue("key")
	if r.URL.Query().Has("element") {
		return a.serveElement(w, r, q.element)
	}
	v, err := a.tables.Table(table).Page(r.Context(), key, q.page) // the node never holds all of a large set
	if err != nil {
		return err
	}
	if v == nil {
		return status.Errorf(codes.NotFound, "key %.100q of table %s has no value", key, table)
	}
	shown, err := output.NewTableValue(v)
	if err != nil {
		return err
	}
	setETag(w, v.GetVersion())
	sendJSON(w, shown)
	return nil
}

func (a *API) serveElement(w http.ResponseWriter, r *http.Request, element string) error {
	table, key := r.PathValue("table"), r.PathValue("key")
	in, err := a.tables.Table(table).Contains(r.Context(), key, []byte(element))
	if err != nil {
		return err
	}
	if !in {
		return status.Errorf(codes.NotFound, "key %.100q of table %s has no element %.100q", key, table, element)
	}
	sendJSON(w, object{"key": key, "elements": []string{element}})
	return nil
}

func setETag(w http.ResponseWriter, v *watershedv1.Version) {
	if v != nil {
		w.Header().Set("ETag", `"`+output.Version(v)+`"`)
	}
}

func sendJSON(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", jsonType)
	_ = output.Object(w, output.JSON, v) // the caller has gone
}

// operation writes a key. It returns the value's version, if the table has versions.
type operation func(ctx context.Context, t *client.Table, key string) (*watershedv1.Version, error)

// written is the answer to a write.
type written struct {
	Version string `json:"version,omitempty"`
}

// write returns a handler that carries out the operation which read finds in a request.
func (a *API) write(read func(h http.Header, body []byte) (operation, error)) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		body, err := io.ReadAll(r.Body)
		if err = cmp.Or(err, readURL(r.URL, nil)); err != nil {
			return err
		}
		if r.Method != http.MethodPut && len(r.Header.Values(ifMatch.name))+len(r.Header.Values(ifNoneMatch.name)) > 0 {
			return invalidf("only PUT supports If-Match and If-None-Match")
		}
		op, err := read(r.Header, body)
		if err != nil {
			return err
		}
		version, err := a.carryOut(r, body, op)
		setETag(w, version)
		switch {
		case errors.Is(err, client.ErrCompare):
			return refusal{http.StatusPreconditionFailed, status.Error(codes.FailedPrecondition, err.Error())}
		case err != nil:
			return err
		case version == nil:
			sendJSON(w, written{})
		default:
			sendJSON(w, written{output.Version(version)})
		}
		return nil
	}
}

// carryOut writes under the session that the request's Idempotency-Key stands for, or else under one that requests share.
func (a *API) carryOut(r *http.Request, body []byte, op operation) (*watershedv1.Version, error) {
	ctx, table, key := r.Context(), r.PathValue("table"), r.PathValue("key")
	if r.Header.Values(idempotencyKey.name) == nil {
		c, err := a.sharedWriter(ctx, table)
		if err != nil {
			return nil, err
		}
		return op(ctx, c.Table(table), key)
	}
	conn, err := newKeyedConn(callersConn(ctx), r, body)
	if err != nil {
		return nil, err
	}
	c, err := newClient()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return op(withConn(ctx, conn), c.Table(table), key)
}

// sharedWriter returns the client whose session the writes to a table share. It keeps out callers without the role: a refused write
// retires the session, and each new one takes a place in the shards.
//
// A set tells its readers the sessions of its inserts, and whoever knows a session can use up its numbers. So each set has its own.
func (a *API) sharedWriter(ctx context.Context, table string) (*client.Client, error) {
	kind, err := a.typeToWrite(ctx, table)
	if err != nil {
		return nil, err
	}
	if kind != "set" {
		return a.tables, nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.sets[table] == nil {
		c, err := newClient()
		if err != nil {
			return nil, err
		}
		a.sets[table] = c
	}
	return a.sets[table], nil
}

// typeToWrite returns a table's type, or the refusal of a caller who may not write it.
func (a *API) typeToWrite(ctx context.Context, table string) (string, error) {
	opened, err := watershedv1.NewStateServiceClient(callersConn(ctx)).OpenSession(ctx, &watershedv1.OpenSessionRequest{Table: table})
	switch status.Code(err) {
	case codes.OK, codes.PermissionDenied, codes.Unauthenticated:
		return opened.GetType(), err
	}
	shown, err := a.tables.ShowTable(ctx, table) // the client waits out an overload or an election, as it does for the write
	return shown.GetType(), err
}

func readPut(h http.Header, value []byte) (operation, error) {
	var expect client.Expect
	switch match, none := h.Values(ifMatch.name), h.Values(ifNoneMatch.name); {
	case match == nil && none == nil:
		return func(ctx context.Context, t *client.Table, key string) (*watershedv1.Version, error) {
			return t.Put(ctx, key, value)
		}, nil
	case len(match)+len(none) > 1 || none != nil && none[0] != "*":
		return nil, invalidf("want either If-Match with one ETag, or `If-None-Match: *`")
	case match != nil:
		version, ok := output.ParseVersion(strings.Trim(match[0], `"`))
		if !ok {
			return nil, invalidf("If-Match %.100q: want \"EPOCH.POSITION\", the ETag of a GET", match[0])
		}
		expect.Version = version
	}
	return func(ctx context.Context, t *client.Table, key string) (*watershedv1.Version, error) {
		return t.CompareAndSet(ctx, key, expect, value)
	}, nil
}

func readDelete(http.Header, []byte) (operation, error) {
	return func(ctx context.Context, t *client.Table, key string) (*watershedv1.Version, error) {
		return nil, t.Delete(ctx, key)
	}, nil
}

func readChange(_ http.Header, body []byte) (operation, error) {
	var change struct {
		Increment *int64  `json:"increment"`
		Add       *string `json:"add"`
		Remove    *string `json:"remove"`
	}
	d := json.NewDecoder(bytes.NewReader(body))
	d.DisallowUnknownFields()
	valid := utf8.Valid(body) && json.Valid(body) && d.Decode(&change) == nil
	if !valid || given(change.Increment)+given(change.Add)+given(change.Remove) != 1 {
		return nil, invalidf(`the body is %.100q: want one of {"increment": WHOLE_NUMBER}, {"add": TEXT} and {"remove": TEXT}`, body)
	}
	return func(ctx context.Context, t *client.Table, key string) (*watershedv1.Version, error) {
		switch {
		case change.Add != nil:
			return nil, t.Add(ctx, key, []byte(*change.Add))
		case change.Remove != nil:
			return nil, t.Remove(ctx, key, []byte(*change.Remove))
		}
		return nil, t.Increment(ctx, key, *change.Increment)
	}, nil
}

// given counts a member of an object.
func given[T any](member *T) int {
	if member == nil {
		return 0
	}
	return 1
}
