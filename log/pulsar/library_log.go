//go:build !nopulsar

package pulsar

import (
	"fmt"
	"maps"
	"strings"

	pulsarlog "github.com/apache/pulsar-client-go/pulsar/log"
	"github.com/hashicorp/go-hclog"
)

// libraryLog is the library's logger. Only here does the library say that it has dropped an entry, so it tells the reader.
// Everything goes to the debug level: what matters comes back as an error.
type libraryLog struct {
	to      hclog.Logger
	readers *readers
	fields  pulsarlog.Fields
}

func (l libraryLog) with(fields pulsarlog.Fields) libraryLog {
	all := make(pulsarlog.Fields, len(l.fields)+len(fields))
	maps.Copy(all, l.fields)
	maps.Copy(all, fields)
	l.fields = all
	return l
}

// SubLogger also learns the number by which commands name a new reader.
func (l libraryLog) SubLogger(fields pulsarlog.Fields) pulsarlog.Logger {
	id, numbered := fields["consumerID"].(uint64)
	if r, ok := l.readers.Load(fields["subscription"]); ok && numbered {
		r.(*libraryReader).id.Store(id)
		l.readers.Store(id, r)
	}
	return l.with(fields)
}

func (l libraryLog) WithFields(fields pulsarlog.Fields) pulsarlog.Entry { return l.with(fields) }
func (l libraryLog) WithError(err error) pulsarlog.Entry                { return l.WithField("error", err) }

func (l libraryLog) WithField(name string, value any) pulsarlog.Entry {
	return l.with(pulsarlog.Fields{name: value})
}

func (libraryLog) Debug(...any)         {}
func (libraryLog) Info(...any)          {}
func (libraryLog) Infof(string, ...any) {}

func (l libraryLog) Warn(args ...any)                  { l.hear(fmt.Sprint(args...), false) }
func (l libraryLog) Warnf(format string, args ...any)  { l.hear(fmt.Sprintf(format, args...), false) }
func (l libraryLog) Error(args ...any)                 { l.hear(fmt.Sprint(args...), true) }
func (l libraryLog) Errorf(format string, args ...any) { l.hear(fmt.Sprintf(format, args...), true) }

func (l libraryLog) hear(text string, failure bool) {
	l.to.Debug("the client library says: "+text, "topic", l.fields["topic"], "error", l.fields["error"])
	found, _ := l.readers.Load(l.fields["subscription"])
	r, ok := found.(*libraryReader)
	if !ok {
		return
	}
	var at position
	_, rest, chunk := strings.Cut(text, "unexpected chunk messageId [")
	id, discarded := positionOf(l.fields["msgID"])
	switch {
	case chunk && at.UnmarshalText([]byte(rest)) == nil:
		r.drop(drop{at: at, chunk: true})
	case discarded:
		r.drop(drop{at: id, frame: r.frames.latest(id)})
	case strings.Contains(text, "decryption"):
		r.fail(unsupported("a message is encrypted, and Watershed has no keys"))
	case failure && !strings.Contains(text, "Failed to decompress"): // that one is discarded next
		r.fail(fmt.Errorf("%w: %s", errBroken, text))
	}
}
