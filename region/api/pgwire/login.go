package pgwire

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"io"
	"strings"

	"github.com/jackc/pgx/v5/pgproto3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// logIn reads the client's first messages, and returns the context of its reads. For a request to cancel, the error is io.EOF.
func (c *session) logIn(ctx context.Context) (context.Context, error) {
	first, err := c.in.body(maxGreeting)
	if err != nil {
		return nil, err
	}
	if key, ok := strings.CutPrefix(string(first), cancelRequest); ok && len(key) == len(cancelKey{}) {
		c.server.cancelAnywhere(ctx, []byte(key))
		return nil, io.EOF
	}
	if err := c.start(ctx, first); err != nil {
		return nil, err
	}
	password, err := c.password()
	if err != nil {
		return nil, err
	}
	ctx, c.source, err = c.server.o.Gate.LogIn(ctx, c.out.conn, password)
	if s := status.Convert(err); s.Code() == codes.Unauthenticated && password != "" {
		err = errorf(wrongPassword, "", "%s", s.Message())
	}
	if err == nil {
		c.user = cmp.Or(c.server.o.Gate.User(ctx), c.user)
	}
	if err == nil && c.server.o.API != nil {
		c.api, err = c.server.o.API(ctx, c.out.conn)
	}
	return ctx, err
}

// start takes a startup message. A client of a later minor version is told to speak 3.0.
func (c *session) start(ctx context.Context, b []byte) error {
	if len(b) < 4 || binary.BigEndian.Uint16(b) != 3 {
		return errorf(sql.Unsupported, "", "this port speaks version 3 of PostgreSQL's protocol")
	}
	minor := binary.BigEndian.Uint16(b[2:])
	binary.BigEndian.PutUint32(b, pgproto3.ProtocolVersion30)
	var m pgproto3.StartupMessage
	if m.Decode(b) != nil {
		return errorf(protocolViolation, "", "the startup message is malformed")
	}
	extensions := lists.Filter(lists.SortedKeys(m.Parameters), func(name string) bool { return strings.HasPrefix(name, "_pq_.") })
	if minor > 0 || len(extensions) > 0 {
		c.out.send(&pgproto3.NegotiateProtocolVersion{NewestMinorProtocol: pgproto3.ProtocolVersion30, UnrecognizedOptions: extensions})
	}
	c.user = m.Parameters["user"]
	c.database = cmp.Or(m.Parameters["database"], c.user)
	var err error
	c.settings, err = newSettings(m.Parameters, c.server.o.Region, c.server.o.DDL)
	return err
}

// password asks the client for its password if the gate wants one.
func (c *session) password() (string, error) {
	if !c.server.o.Gate.WantsPassword(c.out.conn) {
		return "", nil
	}
	c.out.send(&pgproto3.AuthenticationCleartextPassword{})
	c.out.flush()
	m, err := c.in.message(maxPassword)
	if p, ok := m.(*pgproto3.PasswordMessage); ok && err == nil {
		return p.Password, nil
	}
	return "", cmp.Or(err, errorf(protocolViolation, "", "expected a password"))
}

// welcome tells the client that it has logged in, and lets it cancel its statements until leave is called.
func (c *session) welcome() (leave func()) {
	var key cancelKey
	rand.Read(key[:])
	key[0] &= 0x7f // clients expect a positive process id
	s := c.server
	s.mu.Lock()
	s.sessions[key] = c
	s.mu.Unlock()
	c.out.send(&pgproto3.AuthenticationOk{})
	c.out.send(&pgproto3.BackendKeyData{ProcessID: binary.BigEndian.Uint32(key[:]), SecretKey: key[4:]})
	c.ready()
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.sessions, key)
	}
}
