package play

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strconv"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/jepsen/child"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/port"
	"github.com/watershed-db/watershed/log/embedded"
)

// broker is the embedded Kafka in a process of its own. It is always this build's, whichever build is tested.
type broker struct {
	self, dir, public string
	port              int
	control           string // the address at which it takes orders to fail
	process           *child.Process
}

func (b *broker) Kill() { b.process.Kill() }

func (b *broker) Run(ctx context.Context) (err error) {
	cmd, output := exec.Command(b.self, BrokerRole, strconv.Itoa(b.port), b.public, b.dir, b.control), new(child.Tail)
	cmd.Stderr = output
	b.process, err = child.Start(cmd)
	if err != nil {
		return err
	}
	return errors.Join(stage.Retry(ctx, func() error {
		conn, e := net.Dial("tcp", port.Address(b.port))
		switch {
		case e == nil:
			return conn.Close()
		case b.process.Ended():
			err = fmt.Errorf("the broker has ended: %s", output)
			return nil
		}
		return e
	}), err)
}

// Fail implements stage.FailingBroker. The failure lasts as long as one connection, so a restart leaves nothing of it behind.
func (b *broker) Fail(name string) (stop func() int, err error) {
	conn, err := net.Dial("tcp", b.control)
	if err != nil {
		return nil, err
	}
	if _, err := fmt.Fprintln(conn, name); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return func() (failed int) {
		defer conn.Close()
		fmt.Fprintln(conn)
		_, _ = fmt.Fscanln(conn, &failed) // the count dies with a broker
		return failed
	}, nil
}

// serveFailure is the broker's side of Fail.
func serveFailure(b *embedded.Broker, conn net.Conn) {
	defer conn.Close()
	var name string
	_, err := fmt.Fscanln(conn, &name)
	failure, known := stage.BrokerErrors[name]
	if err != nil || !known {
		return
	}
	stop := b.Fail(failure.Code, failure.Requests...)
	_, _ = fmt.Fscanln(conn) // a closed connection ends it too
	fmt.Fprintln(conn, stop())
}

// RunBroker runs this process as a broker, with the arguments after BrokerRole.
func RunBroker(ctx context.Context, args []string) error {
	if len(args) != 4 {
		return errors.New("a broker needs a port, a public address, a folder and a control address")
	}
	number, err := strconv.Atoi(args[0])
	if err != nil {
		return err
	}
	control, err := net.Listen("tcp", args[3])
	if err != nil {
		return err
	}
	defer control.Close()
	defer context.AfterFunc(ctx, func() { _ = control.Close() })()
	logger := hclog.New(&hclog.LoggerOptions{Output: os.Stderr, Level: hclog.Warn})
	// Brokers are killed and never lose power, so the page cache keeps what they have acknowledged.
	b, err := embedded.Start(embedded.Config{Ports: []int{number}, Advertise: args[1], DataDir: args[2], NoSync: true, Logger: logger})
	if err != nil {
		return err
	}
	defer b.Close()
	for {
		conn, err := control.Accept()
		if err != nil {
			return err
		}
		go serveFailure(b, conn)
	}
}
