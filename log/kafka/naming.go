package kafka

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// lastNamingVersion is the last version of Fetch and Produce with the names of topics. Later ones have only their ids, which some
// brokers don't tell although they offer those versions.
const lastNamingVersion = 12

// naming returns a requestor whose requests name their topics, if some of them lack an id.
func naming(to kmsg.Requestor, lackID bool) kmsg.Requestor {
	if !lackID {
		return to
	}
	return requestor(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		switch r := req.(type) {
		case *kmsg.FetchRequest:
			req = namingFetch{r}
		case *kmsg.ProduceRequest:
			req = namingProduce{r}
		}
		return to.Request(ctx, req)
	})
}

type requestor func(context.Context, kmsg.Request) (kmsg.Response, error)

// Request implements kmsg.Requestor.
func (r requestor) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	return r(ctx, req)
}

type namingFetch struct{ *kmsg.FetchRequest }

// MaxVersion implements kmsg.Request.
func (namingFetch) MaxVersion() int16 { return lastNamingVersion }

type namingProduce struct{ *kmsg.ProduceRequest }

// MaxVersion implements kmsg.Request.
func (namingProduce) MaxVersion() int16 { return lastNamingVersion }
