package read

import (
	"maps"

	"github.com/watershed-db/watershed/region/shard"
)

// expire forgets sent rows that are gone. That visits all of them, so it waits until they have doubled or are near their bound.
func (w *watch) expire(g *shard.StageView) {
	if g.Horizon == w.swept.horizon || len(w.sent) < min(2*w.swept.left, maxSent/2) {
		return
	}
	before := len(w.sent)
	maps.DeleteFunc(w.sent, func(k sentKey, _ struct{}) bool { return k.end <= g.Horizon })
	if len(w.sent) < before {
		w.sessions.expire(g.Horizon)
	}
	w.server.remembered.Give(int64(before - len(w.sent)))
	w.swept = sweep{g.Horizon, len(w.sent)}
	w.recount()
}

// recount brings the server's account up to date with the sent rows.
func (w *watch) recount() {
	bytes := (len(w.sent) + len(w.sessions)) * (entryBytes + int(w.keyBytes))
	w.server.held.Add(bytes - w.held)
	w.held = bytes
}

// forget frees the memory of sent rows. From then on every hidden row that changes is retracted, whether it was sent or not.
func (w *watch) forget() {
	w.server.remembered.Give(int64(len(w.sent)))
	w.sent, w.sessions = nil, nil
	w.recount()
}

// remember records that a row was sent, if there is room.
func (w *watch) remember(k sentKey) {
	switch _, known := w.sent[k]; {
	case w.sent == nil || known:
	case len(w.sent) >= maxSent || w.held >= smallPart && w.server.held.full() || w.server.remembered.Take(1) != nil:
		w.forget()
	default:
		w.keyBytes += (float64(len(k.key)) - w.keyBytes) / float64(len(w.sent)+1)
		w.sent[k] = struct{}{}
	}
}
