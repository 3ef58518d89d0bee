package pipe

import (
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/plan"
)

func appendName(b []byte, name string) []byte { return append(crdt.Text(name).AppendJSON(b), ':') }

// appendCopied appends the kept members of a JSON object, each followed by a comma. It copies them verbatim, which
// preserves objects, lists and all digits of a number. Members that the object lacks are left out.
func appendCopied(b []byte, keep []plan.Kept, object []byte) ([]byte, error) {
	if len(keep) == 0 {
		return b, nil
	}
	var members map[string]json.RawMessage
	if err := json.Unmarshal(bytes.TrimPrefix(object, []byte("\ufeff")), &members); err != nil {
		return nil, fmt.Errorf("the fields listed in keep can't be copied from the record: %w", err)
	}
	for _, k := range keep {
		value, ok := members[k.Name]
		if ok && k.Members != nil {
			if value[0] != '{' {
				continue
			}
			inner, err := appendCopied([]byte{'{'}, k.Members, value)
			if err != nil {
				return nil, err
			}
			value = append(bytes.TrimSuffix(inner, []byte{','}), '}')
		}
		if ok {
			b = append(append(appendName(b, k.Name), value...), ',')
		}
	}
	return b, nil
}

// appendDecoded is appendCopied for a record of another format.
func appendDecoded(b []byte, keep []plan.Kept, row *decode.Row) ([]byte, error) {
	for _, k := range keep {
		switch row.States[k.Field] {
		case decode.Unusable:
			return nil, fmt.Errorf("field %s, which the job's `keep` setting copies to the output, has a value that does not match the field's type", k.Name)
		case decode.Present, decode.Misfit:
			b = append(row.Values[k.Field].AppendJSON(appendName(b, k.Name)), ',')
		}
	}
	return b, nil
}
