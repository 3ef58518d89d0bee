package conformance

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/internal/lists"
	processorv1 "github.com/watershed-db/watershed/proto/watershed/processor/v1"
)

// checks run on every function, whatever it does.
var checks = []struct {
	name string
	run  func(context.Context, *trial, *processorv1.Function) (string, error)
}{
	{"an empty batch", emptyBatch},
	{"nulls, texts of all kinds and the largest numbers", hardValues},
	{"the same answers one by one, the last record first", oneByOne},
	{"large batches, two under way", largeBatches},
	{"another version, function or number of fields", otherMeaning},
	{"columns that don't fit the batch", misfit},
	{"a stream that breaks off, and the next", brokenStream},
}

// ask sends batches on one stream and returns each record's result.
func (t *trial) ask(ctx context.Context, f *processorv1.Function, batches ...[]record) ([]answer, error) {
	p, err := t.running(ctx)
	if err != nil {
		return nil, err
	}
	requests := lists.Map(batches, func(batch []record) *processorv1.MapRequest { return request(f, batch) })
	responses, err := p.exchange(ctx, requests...)
	if err != nil {
		return nil, err
	}
	if len(responses) != len(requests) {
		return nil, fmt.Errorf("the UDF server sent %d responses to %d batches; want one per batch", len(responses), len(requests))
	}
	var out []answer
	for i, response := range responses {
		own, err := answers(f, requests[i], response)
		if err != nil {
			return nil, err
		}
		out = append(out, own...)
	}
	return out, nil
}

// batches splits records into batches of the size that the function asks for.
func batches(f *processorv1.Function, all []record, size int) [][]record {
	if f.MaxBatch > 0 {
		size = min(size, int(f.MaxBatch))
	}
	return slices.Collect(slices.Chunk(all, size))
}

func emptyBatch(ctx context.Context, t *trial, f *processorv1.Function) (string, error) {
	_, err := t.ask(ctx, f, nil)
	return "", err
}

const tried = 100 // records of hard values

func hardValues(ctx context.Context, t *trial, f *processorv1.Function) (string, error) {
	got, err := t.ask(ctx, f, batches(f, records(f, tried), tried)...)
	if err != nil {
		return "", err
	}
	return summary(got), nil
}

// summary summarises the records' results, and quotes one refusal so that the author can see whether it was intended.
func summary(got []answer) string {
	rows, refused, reason := 0, 0, ""
	for _, a := range got {
		rows += a.count
		if a.reason != "" {
			refused++
			reason = ", such as " + a.reason
		}
	}
	return fmt.Sprintf("%d records gave %d rows; refused: %d%s", len(got), rows, refused, reason)
}

func oneByOne(ctx context.Context, t *trial, f *processorv1.Function) (string, error) {
	all := records(f, tried)
	together, err := t.ask(ctx, f, batches(f, all, tried)...)
	if err != nil {
		return "", err
	}
	slices.Reverse(together)
	slices.Reverse(all)
	alone, err := t.ask(ctx, f, batches(f, all, 1)...)
	if err != nil {
		return "", err
	}
	for i := range all {
		if !alone[i].same(together[i]) {
			return "", fmt.Errorf("for record %s, the UDF returned %v in a batch and %v alone: a function must depend on nothing but its record", brief(all[i]), together[i], alone[i])
		}
	}
	return "", nil
}

// brief prints a record, cut to a length that fits into a message.
func brief(r record) string { return answer{rows: words(r), count: 1}.String() }

func largeBatches(ctx context.Context, t *trial, f *processorv1.Function) (string, error) {
	first, second := records(f, 8_000)[:4_000], records(f, 8_000)[4_000:]
	got, err := t.ask(ctx, f, append(batches(f, first, 4_000), batches(f, second, 4_000)...)...)
	if err == nil && len(got) != 8_000 {
		err = fmt.Errorf("the UDF server returned results for %d of 8,000 records", len(got))
	}
	return "", err
}

// refusal sends one request that has to end its stream, and then a good one, which has to be answered.
func (t *trial) refusal(ctx context.Context, f *processorv1.Function, want codes.Code, spoil func(*processorv1.MapRequest)) error {
	p, err := t.running(ctx)
	if err != nil {
		return err
	}
	good := request(f, records(f, 1))
	bad := proto.Clone(good).(*processorv1.MapRequest)
	spoil(bad)
	got, err := p.exchange(ctx, bad)
	if status.Code(err) != want {
		return fmt.Errorf("an invalid request got %d responses and the status %v; want none and %v", len(got), status.Code(err), want)
	}
	if _, err := p.exchange(ctx, good); err != nil {
		return fmt.Errorf("a valid request failed after an invalid one: %w", err)
	}
	return nil
}

func otherMeaning(ctx context.Context, t *trial, f *processorv1.Function) (string, error) {
	return "", errors.Join(
		t.refusal(ctx, f, codes.FailedPrecondition, func(r *processorv1.MapRequest) { r.Version++ }),
		t.refusal(ctx, f, codes.FailedPrecondition, func(r *processorv1.MapRequest) { r.Function = "nobody-knows-it" }),
		t.refusal(ctx, f, codes.FailedPrecondition, func(r *processorv1.MapRequest) { r.Takes = append(r.Takes, &processorv1.Column{}) }),
	)
}

func misfit(ctx context.Context, t *trial, f *processorv1.Function) (string, error) {
	return "", errors.Join(
		t.refusal(ctx, f, codes.InvalidArgument, func(r *processorv1.MapRequest) { r.Count++ }),
		t.refusal(ctx, f, codes.InvalidArgument, func(r *processorv1.MapRequest) { r.Takes[0].Nulls = []uint32{1} }),
	)
}

func brokenStream(ctx context.Context, t *trial, f *processorv1.Function) (string, error) {
	p, err := t.running(ctx)
	if err != nil {
		return "", err
	}
	large := request(f, batches(f, records(f, 4_000), 4_000)[0])
	for range 3 {
		broken, cancel := context.WithCancel(ctx)
		stream, err := p.client.Map(broken)
		if err == nil {
			err = errors.Join(stream.Send(large), stream.Send(large))
		}
		cancel()
		if err != nil {
			return "", err
		}
	}
	_, err = t.ask(ctx, f, records(f, 1))
	return "", err
}
