package nexmark

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
)

// SQLite is the program that Expect runs.
const SQLite = "sqlite3"

// fields has the columns of each topic's table, beside date_time and arrival.
var fields = map[string]string{
	Person:  "id name city state",
	Auction: "id item_name description initial_bid reserve expires seller category extra",
	Bid:     "auction bidder price channel url extra",
	Label:   "id label",
}

// Answer is the result of a query.
type Answer struct {
	Columns []string
	Rows    []string // as a Printer writes them, sorted
	// NoMarkers says that the input is not NEXMark's, so -1 is a value like any other.
	NoMarkers bool
}

// Expect returns what SQLite gives for queries over events. A label holds from its Time on; of two with one Time, the later event wins.
func Expect(ctx context.Context, events []Event, queries []Query) ([]Answer, error) {
	script := load(events)
	for _, q := range queries {
		fmt.Fprintf(script, "CREATE VIEW %s AS %s\n.mode list\nSELECT json_group_array(name) FROM pragma_table_info('%[1]s');\n", q.Name, q.sqlite)
		fmt.Fprintf(script, ".mode json\nSELECT * FROM %s;\n.print null\n", q.Name) // no rows print nothing
	}
	var said bytes.Buffer
	cmd := exec.CommandContext(ctx, SQLite, "-bail", "-batch", "-init", "/dev/null")
	cmd.Stdin, cmd.Stderr = script, &said
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %s", SQLite, err, said.Bytes())
	}
	answers, printed := make([]Answer, len(queries)), json.NewDecoder(bytes.NewReader(out))
	for i, q := range queries {
		if answers[i], err = readAnswer(printed); err != nil {
			return nil, fmt.Errorf("read what %s gives for %s: %w", SQLite, q.Name, err)
		}
	}
	return answers, nil
}

// load returns the statements that make a table of each topic.
func load(events []Event) *bytes.Buffer {
	script := bytes.NewBufferString("CREATE TABLE event (topic, arrival, value);\nBEGIN;\n")
	for _, e := range events {
		fmt.Fprintf(script, "INSERT INTO event VALUES ('%s', %d, '%s');\n", e.Topic, e.Time, bytes.ReplaceAll(e.Value, []byte("'"), []byte("''")))
	}
	script.WriteString("COMMIT;\n")
	for _, topic := range Topics {
		row := "$"
		if topic == Label {
			row = "$.after"
		}
		columns := lists.Map(strings.Fields(fields[topic]+" date_time"), func(f string) string { return fmt.Sprintf("value ->> '%s.%s' AS %[2]s", row, f) })
		fmt.Fprintf(script, "CREATE TABLE %s AS SELECT arrival, %s FROM event WHERE topic = '%[1]s';\n", topic, strings.Join(columns, ", "))
	}
	script.WriteString("CREATE INDEX versions ON label (id, arrival);\n")
	return script
}

func readAnswer(printed *json.Decoder) (a Answer, err error) {
	var rows []json.RawMessage
	if err = printed.Decode(&a.Columns); err == nil {
		err = printed.Decode(&rows)
	}
	if err == nil && rows != nil {
		err = printed.Decode(new(any))
	}
	if err == nil {
		a.Rows, err = a.Print(lists.Map(rows, func(r json.RawMessage) string { return string(r) }))
	}
	return a, err
}

// Print returns rows of JSON in the form of Rows. It leaves out those of markers.
func (a Answer) Print(rows []string) (printed []string, err error) {
	p := Printer{Columns: a.Columns}
	for _, row := range rows {
		b, err := p.Append(nil, []byte(row))
		if err != nil {
			return nil, err
		}
		if a.NoMarkers || !strings.Contains("|"+string(b), "|-1|") { // the marker's auction or bidder, whose window never closes
			printed = append(printed, string(b))
		}
	}
	slices.Sort(printed)
	return printed, nil
}
