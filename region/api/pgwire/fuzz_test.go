package pgwire

import (
	"bytes"
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgtype"
)

// script is a connection that reads given bytes, and keeps the beginning of what is written.
type script struct {
	net.Conn
	in  io.Reader
	out bytes.Buffer
}

func (s *script) Read(b []byte) (int, error)       { return s.in.Read(b) }
func (s *script) RemoteAddr() net.Addr             { return &net.TCPAddr{} }
func (s *script) SetReadDeadline(time.Time) error  { return nil }
func (s *script) SetWriteDeadline(time.Time) error { return nil }

func (s *script) Write(b []byte) (int, error) {
	if s.out.Len() > sendAt {
		return 0, net.ErrClosed
	}
	return s.out.Write(b)
}

// FuzzSession expects that whatever a client sends, it gets well-formed messages, and nothing stays held.
func FuzzSession(f *testing.F) {
	typed := bind("p", "s", "\x00\x01\x00\x00\x00\x00\x00\x02\x00\x07", "2026-03-05 09:00:00+01")
	typed.ParameterFormatCodes, typed.ResultFormatCodes = []int16{1, 0}, []int16{1}
	f.Add(encode(f, &pgproto3.CancelRequest{ProcessID: 1, SecretKey: []byte("abcd")}))
	f.Add(encode(f, startup, &pgproto3.Query{String: "BEGIN; SET jit = on; SELECT * FROM rides; SHOW ALL"}, &pgproto3.Terminate{}))
	f.Add(encode(f, startup, parse("s", "SELECT * FROM rides WHERE fare < $1 AND window_start > $2", pgtype.NumericOID),
		&pgproto3.Describe{ObjectType: 'S', Name: "s"}, typed, execute("p", 1), &pgproto3.Close{ObjectType: 'P', Name: "p"}, &pgproto3.Sync{}))
	f.Add(encode(f, startup, parse("", "SELECT c.oid, n.nspname, c.relname FROM pg_catalog.pg_class c WHERE c.relname LIKE $1 AND oid = E'\\''"),
		bind("", "", "r%"), execute("", 0), &pgproto3.Flush{}))
	f.Add(encode(f, startup, &pgproto3.Query{String: "COPY rides (city) TO STDOUT (FORMAT csv, HEADER, NULL 'x'); COPY (SELECT 1) TO STDOUT BINARY"}))
	f.Fuzz(func(t *testing.T, sent []byte) {
		p, conn := serve(t), &script{in: bytes.NewReader(sent)}
		c := newSession(p.Server, conn)
		ctx, err := c.logIn(t.Context())
		if err == nil {
			c.settings.now["statement_timeout"] = "100" // one relation has no end
			err = c.run(ctx)
		}
		c.goodbye(err)
		answers := pgproto3.NewFrontend(&conn.out, nil)
		for err = nil; err == nil; {
			_, err = answers.Receive()
		}
		if !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("the answer is malformed: %v", err)
		}
	})
}
