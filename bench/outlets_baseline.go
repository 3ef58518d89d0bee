package main

import (
	"context"
	"errors"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/parquet-go/parquet-go"
	"github.com/valkey-io/valkey-go"
)

// What the client libraries do alone: they make each batch durable, and keep no cursor, fence nobody and know the rows' types.

const (
	plainEpoch      = 65537
	plainGeneration = "00000000000000000000000000000000"
)

// plainRow is a row of outletJob.
type plainRow struct {
	Start      time.Time `parquet:"window_start,timestamp(microsecond),dict"`
	End        time.Time `parquet:"window_end,timestamp(microsecond),dict"`
	Cell       string    `parquet:"cell,plain"`
	Rides      int64     `parquet:"rides"`
	Drivers    int64     `parquet:"drivers"`
	Mean       float64   `parquet:"mean"`
	Revision   int64     `parquet:"revision"`
	Complete   bool      `parquet:"complete"`
	Retracted  bool      `parquet:"retracted"`
	Epoch      int64     `parquet:"epoch,dict"`
	Generation string    `parquet:"generation,dict"`
}

// postgresBaseline upserts binary arrays into a table like the outlet's, a batch in a transaction.
type postgresBaseline struct{ *pgx.Conn }

func newPostgresBaseline(ctx context.Context, dsn string) (postgresBaseline, error) {
	conn, err := pgx.Connect(ctx, dsn)
	if err == nil {
		_, err = conn.Exec(ctx, `CREATE TABLE alone (window_start timestamptz, window_end timestamptz, cell text, rides bigint, drivers bigint,
			mean double precision, revision bigint NOT NULL, complete boolean NOT NULL, epoch bigint NOT NULL, generation text NOT NULL,
			UNIQUE NULLS NOT DISTINCT (window_start, window_end, cell))`)
	}
	return postgresBaseline{conn}, err
}

func columnOf[T any](rows []plainRow, of func(*plainRow) T) []T {
	column := make([]T, len(rows))
	for i := range rows {
		column[i] = of(&rows[i])
	}
	return column
}

func (p postgresBaseline) write(ctx context.Context, batch []plainRow) error {
	var b pgx.Batch // one transaction
	for rows := range slices.Chunk(batch, perWrite) {
		b.Queue(`INSERT INTO alone AS t SELECT *, $9::bigint, $10::text FROM unnest($1::timestamptz[], $2::timestamptz[], $3::text[], $4::bigint[],
			$5::bigint[], $6::float8[], $7::bigint[], $8::boolean[]) ON CONFLICT (window_start, window_end, cell) DO UPDATE SET rides = excluded.rides,
			drivers = excluded.drivers, mean = excluded.mean, revision = excluded.revision WHERE excluded.revision > t.revision`,
			columnOf(rows, func(r *plainRow) time.Time { return r.Start }), columnOf(rows, func(r *plainRow) time.Time { return r.End }),
			columnOf(rows, func(r *plainRow) string { return r.Cell }), columnOf(rows, func(r *plainRow) int64 { return r.Rides }),
			columnOf(rows, func(r *plainRow) int64 { return r.Drivers }), columnOf(rows, func(r *plainRow) float64 { return r.Mean }),
			columnOf(rows, func(r *plainRow) int64 { return r.Revision }), columnOf(rows, func(r *plainRow) bool { return r.Complete }),
			plainEpoch, plainGeneration)
	}
	return p.SendBatch(ctx, &b).Close()
}

// parquetBaseline writes a batch as one file in a folder, and syncs it.
type parquetBaseline string

func (dir parquetBaseline) write(_ context.Context, batch []plainRow) error {
	f, err := os.CreateTemp(string(dir), "alone")
	if err != nil {
		return err
	}
	return errors.Join(parquet.Write(f, batch, parquet.Compression(&parquet.Snappy)), f.Sync(), f.Close())
}

// valkeyBaseline sets a hash with the same JSON for each row, a thousand commands in a pipeline.
type valkeyBaseline struct {
	client  valkey.Client
	windows bool
}

func (v valkeyBaseline) write(ctx context.Context, batch []plainRow) error {
	start, end := batch[0].Start.Format(time.RFC3339), batch[0].End.Format(time.RFC3339)
	head, suffix := `{"window_start":"`+start+`","window_end":"`+end+`","key":{"cell":"`, ""
	if v.windows {
		suffix = ":" + end
	}
	var b []byte
	for rows := range slices.Chunk(batch, perWrite) {
		commands := make(valkey.Commands, len(rows))
		for i, r := range rows {
			b = strconv.AppendInt(append(append(append(b[:0], head...), r.Cell...), `"},"rides":`...), r.Rides, 10)
			b = strconv.AppendInt(append(b, `,"drivers":`...), r.Drivers, 10)
			b = strconv.AppendFloat(append(b, `,"mean":`...), r.Mean, 'f', -1, 64)
			b = strconv.AppendInt(append(b, `,"revision":`...), r.Revision, 10)
			b = append(b, `,"complete":true,"epoch":65537,"generation":"`+plainGeneration+`"}`...)
			commands[i] = v.client.B().Hset().Key("alone:"+r.Cell+suffix).FieldValue().FieldValue("row", string(b)).Build()
		}
		for _, answer := range v.client.DoMulti(ctx, commands...) {
			if err := answer.Error(); err != nil {
				return err
			}
		}
	}
	return nil
}
