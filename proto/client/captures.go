package client

import (
	"context"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Captures returns the captures of databases, as the answering node's region knows them.
func (c *Client) Captures(ctx context.Context) ([]*watershedv1.Capture, error) {
	out, err := ask(ctx, c, quick, watershedv1.NewClusterServiceClient, watershedv1.ClusterServiceClient.Captures, &watershedv1.CapturesRequest{})
	return out.GetCaptures(), err
}

// Snapshot makes a capture read a table again, or all its tables if that is "". It returns their names, and does not wait.
func (c *Client) Snapshot(ctx context.Context, capture, table string) ([]string, error) {
	in := &watershedv1.SnapshotRequest{Capture: capture, Table: table}
	out, err := ask(ctx, c, quick, watershedv1.NewClusterServiceClient, watershedv1.ClusterServiceClient.Snapshot, in)
	return out.GetTables(), err
}

// DescribeTable returns the columns and the primary key of a database's table, as CREATE TABLE has them.
func (c *Client) DescribeTable(ctx context.Context, in *watershedv1.DescribeTableRequest) ([]string, error) {
	out, err := ask(ctx, c, whole, watershedv1.NewCatalogServiceClient, watershedv1.CatalogServiceClient.DescribeTable, in)
	return out.GetElements(), err
}
