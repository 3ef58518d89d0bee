package mysql

import (
	"cmp"
	"context"
	"crypto/sha256"
	"database/sql"
	"fmt"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/internal/stored"
	"github.com/watershed-db/watershed/processor/rows"
)

// versionsColumns defines the table that has the name and the rank of each row that a sink has written. It depends on no type of the
// user's table, so that one can be altered. The second index finds the sessions of a key.
const versionsColumns = `table_name VARBINARY(192), window_end BIGINT, key_hash BINARY(16), window_start BIGINT,
	row_key MEDIUMBLOB NOT NULL, generation VARCHAR(64) NOT NULL, writer VARCHAR(64) NOT NULL, shard VARCHAR(16) NOT NULL,
	epoch BIGINT UNSIGNED NOT NULL, revision BIGINT UNSIGNED NOT NULL, complete BOOLEAN NOT NULL,
	PRIMARY KEY (table_name, window_end, key_hash, window_start), KEY sessions (table_name, key_hash, window_end)`

// versionFields are its columns outside the primary key.
var versionFields = []string{"row_key", "generation", "writer", "shard", "epoch", "revision", "complete"}

// place names a row of the user's table.
type place struct {
	start, end int64
	hash       string // of the cells of its key, without the window's bounds
}

// version is a row of the table of versions. One without a generation only locks its place, and is never committed.
type version struct {
	place
	key             string // the job's, in JSON
	generation      string // the one that rows name
	writer          string // the generation that has written it
	shard           string
	epoch, revision uint64
	complete        bool
}

func (t *table) versions() string { return t.sibling(sinks.MySQLVersions) }

// placeOf returns the place of a key's cells in a window.
func (t *table) placeOf(start, end int64, key []cell) place {
	var text []byte
	for i, c := range t.key {
		if !c.declared.IsBound() {
			text = appendCell(text, key[i])
		}
	}
	sum := sha256.Sum256(text)
	return place{start, end, string(sum[:16])}
}

func (p place) condition() string {
	return fmt.Sprintf("window_end = %d AND key_hash = X'%x' AND window_start = %d", p.end, p.hash, p.start)
}

// overlapping returns the condition for the sessions of the same key that overlap this one.
func (p place) overlapping() string {
	return fmt.Sprintf("key_hash = X'%x' AND window_end > %d AND window_start < %d", p.hash, p.start, p.end)
}

// following returns the condition for later places in the primary key.
func (p place) following() string {
	return fmt.Sprintf("(window_end > %d OR window_end = %[1]d AND (key_hash > X'%[2]x' OR key_hash = X'%[2]x' AND window_start > %[3]d))", p.end, p.hash, p.start)
}

func (t *table) insertVersions(versions []version, update string) statement {
	name := literal(t.sink.Table)
	tuples := join(versions, ", ", func(v version) string {
		return fmt.Sprintf("(%s, %d, X'%x', %d, X'%x', %s, %s, %s, %d, %d, %t)", name, v.end, v.hash, v.start,
			v.key, literal(v.generation), literal(v.writer), literal(v.shard), v.epoch, v.revision, v.complete)
	})
	return command("INSERT INTO %s (table_name, window_end, key_hash, window_start, %s) VALUES %s ON DUPLICATE KEY UPDATE %s",
		t.versions(), strings.Join(versionFields, ", "), tuples, update)
}

// lockVersions locks some places. SELECT FOR UPDATE would not lock those that are empty.
func (t *table) lockVersions(places []place) statement {
	return t.insertVersions(lists.Map(places, func(p place) version { return version{place: p} }), "epoch = epoch")
}

func (t *table) upsertVersions(versions []version) statement {
	return t.insertVersions(versions, join(versionFields, ", ", assignNew))
}

func (t *table) deleteVersion(p place) statement {
	return command("DELETE FROM %s WHERE table_name = %s AND %s", t.versions(), literal(t.sink.Table), p.condition())
}

// selectVersions names its index, since statistics lag behind a table that is being filled.
func (t *table) selectVersions(into *[]version, index, condition string) statement {
	return query(func(rows *sql.Rows) error {
		var v version
		err := rows.Scan(&v.end, &v.hash, &v.start, &v.key, &v.generation, &v.writer, &v.shard, &v.epoch, &v.revision, &v.complete)
		*into = append(*into, v)
		return err
	}, "SELECT window_end, key_hash, window_start, %s FROM %s FORCE INDEX (%s) WHERE table_name = %s AND generation <> '' AND (%s)",
		strings.Join(versionFields, ", "), t.versions(), index, literal(t.sink.Table), condition)
}

func (t *table) selectPlaces(into *[]version, places []place) []statement {
	return whereAny(lists.Map(places, place.condition), func(condition string) statement { return t.selectVersions(into, "PRIMARY", condition) })
}

// selectSessions also finds those that overlap the places, some of them twice.
func (t *table) selectSessions(into *[]version, places []place) []statement {
	return whereAny(lists.Map(places, place.overlapping), func(condition string) statement { return t.selectVersions(into, "sessions", condition) })
}

// pageTimeout bounds the query for a page, which may step over many rows of other shards and jobs.
const pageTimeout = 10 * time.Minute

// pager reads the generation's versions that meet a condition, a page at a time.
type pager struct {
	table     *table
	condition string
	after     string // a condition; "" before the first page
	done      bool
}

// next runs some statements, and then reads a page.
func (p *pager) next(ctx context.Context, c *conn, first ...statement) (page []version, err error) {
	q := p.table.selectVersions(&page, "PRIMARY",
		fmt.Sprintf("generation = %s AND %s AND %s", literal(p.table.spec.GenerationName()), p.condition, cmp.Or(p.after, "TRUE")))
	q.text += fmt.Sprint(" ORDER BY table_name, window_end, key_hash, window_start LIMIT ", statementRows)
	err = c.runWithin(ctx, pageTimeout, append(first, q)...)
	p.done = len(page) < statementRows
	if !p.done {
		p.after = page[len(page)-1].following()
	}
	return page, err
}

// held returns what a version says of its row.
func (t *table) held(v version) (*emit.Held, error) {
	h := &emit.Held{Row: rows.Row{Start: v.start, End: v.end, Revision: v.revision, Complete: v.complete}, Epoch: v.epoch, Shard: v.shard}
	if !stored.ReadKey(h, []byte(v.key), t.spec.Stage.Key) {
		return nil, fmt.Errorf("table %s has the row_key %.100q, which is no key of the job: delete that row", t.versions(), v.key)
	}
	return h, nil
}

// versionsAt reads the versions of some places.
func (t *table) versionsAt(ctx context.Context, c *conn, places []place) (map[place]version, error) {
	var versions []version
	err := c.run(ctx, t.selectPlaces(&versions, places)...)
	byPlace := map[place]version{}
	for _, v := range versions {
		byPlace[v.place] = v
	}
	return byPlace, err
}
