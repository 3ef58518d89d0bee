package valkey

import (
	"context"

	"github.com/valkey-io/valkey-go"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
)

// tryScript deletes a field that no hash has. A replica refuses that, and so does a server whose user may not write the keys.
var tryScript = valkey.NewLuaScript(`return redis.call('HDEL', KEYS[1], '@trial') + redis.call('HDEL', KEYS[2], '@trial')`)

// writerScript returns the region that has a head to itself, or "".
var writerScript = valkey.NewLuaScript(`return redis.call('HMGET', KEYS[1], 'alone')[1] or ''`)

// Try implements emit.Trier.
func (o *Opener) Try(ctx context.Context, spec emit.Spec) error {
	s, err := o.configure(spec.Sinks[0])
	if err != nil {
		return err
	}
	conn := o.acquire(s)
	defer conn.release()
	if err := conn.await(ctx); err != nil {
		return err
	}
	if _, err := conn.inspect(ctx); err != nil {
		return err
	}
	l := newLayout(spec)
	if err := tryScript.Exec(ctx, conn.client, []string{l.head(), l.sink.Prefix + ":@trial"}, nil).Error(); err != nil {
		return conn.failed(err)
	}
	if !spec.Exclusive() {
		return nil
	}
	writer, err := writerScript.Exec(ctx, conn.client, []string{l.head()}, nil).ToString()
	if err != nil {
		return conn.failed(err)
	}
	if writer != "" && writer != spec.Region {
		return emit.TargetTaken(writer)
	}
	return nil
}

// Ping implements emit.Pinger.
func (o *Opener) Ping(ctx context.Context, target string) error {
	s, err := o.configure(sinks.ValkeySink{Server: target})
	if err != nil {
		return err
	}
	conn := o.acquire(s)
	defer conn.release()
	if err := conn.await(ctx); err != nil {
		return err
	}
	_, err = conn.inspect(ctx)
	return err
}
