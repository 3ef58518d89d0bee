package client

import (
	"context"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// ValidateTable checks a table's file as a node does, and creates nothing. name prefixes every reported problem.
func (c *Client) ValidateTable(ctx context.Context, name string, file []byte) (*watershedv1.ValidateTableResponse, error) {
	in := &watershedv1.ValidateTableRequest{FileName: name, File: file}
	return ask(ctx, c, quick, watershedv1.NewTableServiceClient, watershedv1.TableServiceClient.Validate, in)
}

// ApplyTable makes a table and returns when every reachable region has it. A file that is refused is INVALID_ARGUMENT, a
// changed meaning FAILED_PRECONDITION.
func (c *Client) ApplyTable(ctx context.Context, name string, file []byte) (*watershedv1.ApplyTableResponse, error) {
	in := &watershedv1.ApplyTableRequest{FileName: name, File: file}
	return change(ctx, c, watershedv1.NewTableServiceClient, watershedv1.TableServiceClient.Apply, in)
}

// ListTables returns all tables by name, without their files.
func (c *Client) ListTables(ctx context.Context) ([]*watershedv1.Table, error) {
	out, err := ask(ctx, c, quick, watershedv1.NewTableServiceClient, watershedv1.TableServiceClient.List, &watershedv1.ListTablesRequest{})
	return out.GetTables(), err
}

// ShowTable returns one table. One that does not exist is NOT_FOUND.
func (c *Client) ShowTable(ctx context.Context, name string) (*watershedv1.Table, error) {
	out, err := ask(ctx, c, quick, watershedv1.NewTableServiceClient, watershedv1.TableServiceClient.Show, &watershedv1.ShowTableRequest{Name: name})
	return out.GetTable(), err
}

// DropTable drops a table with all its values in every region. existed may be false after a first try whose answer was
// lost.
func (c *Client) DropTable(ctx context.Context, name string) (*watershedv1.DropTableResponse, error) {
	return change(ctx, c, watershedv1.NewTableServiceClient, watershedv1.TableServiceClient.Drop, &watershedv1.DropTableRequest{Name: name})
}
