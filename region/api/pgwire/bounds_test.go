package pgwire

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/watershed-db/watershed/internal/clock"
)

// inBubble runs a test of a port whose time passes only while everything waits.
func inBubble(t *testing.T, test func(*testing.T, *port)) {
	synctest.Test(t, func(t *testing.T) { test(t, serve(t)) })
}

// after lets time pass, and everything come to rest.
func (p *port) after(d time.Duration) {
	clock.Sleep(p.t.Context(), d)
	synctest.Wait()
}

func TestAPasswordIsCheckedAndItsEndClosesTheConnection(t *testing.T) {
	inBubble(t, func(t *testing.T, p *port) {
		p.password = strings.Repeat("a", 20_000) // as a token with many groups
		try := func(m pgproto3.FrontendMessage, want string) *client {
			c := p.open()
			c.send(startup)
			c.expect("password?")
			c.send(m)
			c.expect(want)
			return c
		}
		try(&pgproto3.PasswordMessage{Password: "wst_b"}, "FATAL:28P01 closed")
		try(&pgproto3.Query{String: "SELECT 1"}, "FATAL:08P01 closed")
		try(&pgproto3.PasswordMessage{Password: strings.Repeat("a", maxPassword)}, "FATAL:54000 closed")
		c := try(&pgproto3.PasswordMessage{Password: p.password}, "ok ready:I")
		p.revoke()
		c.expect("FATAL:28000 closed")
	})
}

func TestRequestsForEncryptionAndLaterVersionsAreAnswered(t *testing.T) {
	p := serve(t)
	c := p.open()
	for _, m := range (messages{&pgproto3.GSSEncRequest{}, &pgproto3.SSLRequest{}}) {
		c.send(m)
		if answer, err := io.ReadAll(io.LimitReader(c.conn, 1)); string(answer) != "N" {
			t.Fatalf("%T is answered with %q, %v", m, answer, err)
		}
	}
	c.send(&pgproto3.StartupMessage{ProtocolVersion: 3<<16 | 9999, Parameters: startup.Parameters})
	c.expect("NegotiateProtocolVersion ok ready:I")
	c = p.open()
	c.send(&pgproto3.StartupMessage{ProtocolVersion: 2 << 16})
	c.expect("FATAL:0A000 closed")
}

func TestSilentConnectionsKeepNobodyOut(t *testing.T) {
	inBubble(t, func(t *testing.T, p *port) {
		began, oldest := time.Now(), p.open()
		for range maxStrangers - 2 {
			p.dial()
		}
		newest := p.open()
		known := p.logIn()
		if oldest.expect("closed"); time.Since(began) != 0 {
			t.Errorf("the oldest was closed after %s", time.Since(began))
		}
		if newest.expect("closed"); time.Since(began) != logInWithin {
			t.Errorf("the newest was closed after %s", time.Since(began))
		}
		p.after(24 * time.Hour)
		known.ask("", "EmptyQueryResponse ready:I")
	})
}

func TestAConnectionBeyondTheLimitIsRefusedUntilAClientGoesAway(t *testing.T) {
	inBubble(t, func(t *testing.T, p *port) {
		first, _, _ := p.logIn(), p.logIn(), p.logIn()
		first.send(parse("", "SELECT * FROM stuck"), bind("", ""), execute("", 0), &pgproto3.Sync{})
		extra := p.open()
		extra.send(startup)
		extra.expect("FATAL:53300 closed")
		synctest.Wait()
		p.holds(3, 1)
		first.conn.Close()
		synctest.Wait()
		p.holds(2, 0)
		p.logIn()
	})
}

func TestAConnectionHoldsFewStatementsAndPortals(t *testing.T) {
	c := serve(t).logIn()
	var parses, binds messages
	for i := range maxStatements + 1 {
		parses, binds = append(parses, parse(fmt.Sprint(i), "")), append(binds, bind(fmt.Sprint(i), "0"))
	}
	c.round(strings.Repeat("ParseComplete ", maxStatements)+"ERROR:54000 ready:I", parses...)
	c.round(strings.Repeat("BindComplete ", maxPortals)+"ERROR:54000 ready:I", binds...)
	c.ask("DEALLOCATE ALL", "<DEALLOCATE ALL> ready:I")
	long := strings.Repeat("n", maxMessage-100)
	c.round("ParseComplete ParseComplete ERROR:54000 ready:I", parse(long+"1", ""), parse(long+"2", ""), parse(long+"3", ""))
}

func TestTheColumnsOfAStatementCount(t *testing.T) {
	c := serve(t).logIn()
	long := strings.Repeat("n", maxMessage-10_000)
	c.round("ParseComplete ParseComplete ERROR:54000 ready:I", parse(long+"1", ""), parse(long+"2", ""),
		parse("3", "SELECT "+strings.Repeat("*,", 800)+"* FROM numbers"))
}

func TestThePlanOfAStatementCounts(t *testing.T) {
	c := serve(t).logIn()
	long := strings.Repeat("n", maxMessage-10_000)
	wide := "SELECT " + strings.Repeat("*,", 800) + "* FROM numbers"
	c.round("ParseComplete ParseComplete ERROR:54000 ready:I", parse(long+"1", ""), parse(long+"2", ""),
		parse("3", "SELECT 1 FROM "+strings.Repeat("(SELECT * FROM ", 10)+"("+wide+") t"+strings.Repeat(") t", 10)))
}

func TestALongMessageIsRefusedByItsLength(t *testing.T) {
	inBubble(t, func(t *testing.T, p *port) {
		c := p.logIn()
		go c.conn.Write([]byte("Q\x00\x10\x00\x05"))
		c.expect("FATAL:54000 closed")
	})
}

func TestHalfAMessageHoldsNothingForLong(t *testing.T) {
	inBubble(t, func(t *testing.T, p *port) {
		p.logIn().conn.Write([]byte("Q\x00\x00\x00\x20SEL"))
		p.after(2 * messageWithin) // it does not read the error either
		p.holds(0, 0)
	})
}

func TestAClientThatNeverReadsHoldsNothingForLong(t *testing.T) {
	inBubble(t, func(t *testing.T, p *port) {
		p.logIn().send(&pgproto3.Query{String: "SELECT * FROM numbers"})
		synctest.Wait()
		p.holds(1, 1)
		p.after(messageWithin)
		p.holds(0, 0)
	})
}

func TestAnAbandonedPortalHoldsNothingForLong(t *testing.T) {
	inBubble(t, func(t *testing.T, p *port) {
		c := p.logIn()
		c.ask("BEGIN", "<BEGIN> ready:T")
		c.round("ParseComplete BindComplete (1) PortalSuspended ready:T", parse("", "SELECT * FROM numbers"), bind("a", ""), execute("a", 1))
		p.after(fetchWithin - time.Second)
		c.round("(2) PortalSuspended ready:T", execute("a", 1))
		p.after(fetchWithin - time.Second)
		c.ask("", "EmptyQueryResponse ready:T")
		p.after(time.Second)
		p.holds(0, 0)
		c.conn.SetDeadline(time.Now().Add(time.Second))
		c.expect("FATAL:25P03 closed")
	})
}

func TestAStatementEndsByItsKeyOrItsTimeout(t *testing.T) {
	inBubble(t, func(t *testing.T, p *port) {
		c := p.logIn()
		cancel := func(key pgproto3.CancelRequest) {
			synctest.Wait()
			other := p.open()
			other.send(&key)
			other.expect("closed")
			synctest.Wait()
		}
		cancel(c.key) // nothing runs
		c.send(&pgproto3.Query{String: "SELECT * FROM stuck"})
		cancel(pgproto3.CancelRequest{ProcessID: c.key.ProcessID, SecretKey: append([]byte{^c.key.SecretKey[0]}, c.key.SecretKey[1:]...)})
		p.holds(1, 1)
		cancel(c.key)
		c.expect("[n] ERROR:57014 ready:I")
		began := time.Now()
		if c.ask("SET statement_timeout = 1500; SELECT * FROM stuck", "<SET> [n] ERROR:57014 ready:I"); time.Since(began) != 1500*time.Millisecond {
			t.Errorf("the timeout came after %s", time.Since(began))
		}
	})
}

func TestAStoppingNodeTellsItsClientsAndWaitsForNone(t *testing.T) {
	inBubble(t, func(t *testing.T, p *port) {
		resting, busy := p.logIn(), p.logIn()
		busy.send(&pgproto3.Query{String: "SELECT * FROM stuck"})
		p.logIn().send(&pgproto3.Query{String: "SELECT * FROM numbers"})
		p.dial()
		synctest.Wait()
		began := time.Now()
		go p.stop()
		resting.expect("FATAL:57P01 closed")
		busy.expect("[n] ERROR:57014 ready:I")
		if p.stop(); time.Since(began) > goodbyeWithin {
			t.Errorf("stopping took %s", time.Since(began))
		}
	})
}

func TestAStoppingNodeDoesNotWaitForAStatementThatCannotBeCancelled(t *testing.T) {
	inBubble(t, func(t *testing.T, p *port) {
		p.busy.Store(true)
		p.logIn().send(&pgproto3.Query{String: "SELECT * FROM rides"})
		synctest.Wait()
		began := time.Now()
		if p.stop(); time.Since(began) > stopWithin {
			t.Errorf("stopping took %s", time.Since(began))
		}
		p.after(time.Hour)
	})
}
