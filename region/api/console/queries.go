package console

import watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"

const queriesPath = Prefix + "queries"

func loadQueries(v *visit) (view, error) {
	out, err := watershedv1.NewOverviewServiceClient(v.api).Queries(v.ctx, &watershedv1.QueriesRequest{})
	return view{Title: "Queries", Lead: "The reads that are running in " + v.node.Region + ", the oldest first, and then the watches.", Data: out}, err
}
