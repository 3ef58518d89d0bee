package output

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/watershed-db/watershed/internal/lists"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// TableValue is a key and its value in the output. It has one of value, base64, count and elements.
type TableValue struct {
	Key      json.RawMessage `json:"key"`
	Value    *string         `json:"value,omitempty"`
	Base64   []byte          `json:"base64,omitempty"` // a value that is not UTF-8
	Count    json.RawMessage `json:"count,omitempty"`
	Elements []string        `json:"elements,omitempty"`
	NextPage uint32          `json:"next_page,omitempty"` // of a set that goes on
	Version  string          `json:"version,omitempty"`   // EPOCH.POSITION
	Epoch    uint64          `json:"epoch,omitempty"`
	Expires  *string         `json:"expires,omitempty"`
}

// NewTableValue converts a value. It fails with ErrRow.
func NewTableValue(v *watershedv1.TableValue) (out TableValue, err error) {
	out.Key, err = Value(v.GetKey())
	if err != nil {
		return out, err
	}
	switch kind := v.GetKind().(type) {
	case *watershedv1.TableValue_Bytes:
		if s := string(kind.Bytes); utf8.ValidString(s) {
			out.Value = &s
		} else {
			out.Base64 = kind.Bytes
		}
	case *watershedv1.TableValue_Count:
		out.Count, err = Value(kind.Count)
	case *watershedv1.TableValue_Elements:
		out.Elements = lists.Map(kind.Elements.GetElements(), func(e []byte) string { return string(e) })
		out.NextPage = kind.Elements.GetNextPage()
	}
	if x := v.GetVersion(); x != nil {
		out.Version, out.Epoch = Version(x), x.GetEpoch()
	}
	if v.ExpiresMs != nil {
		out.Expires = TimeOrNull(v.GetExpiresMs())
	}
	return out, err
}

// Version returns a value's version as EPOCH.POSITION.
func Version(v *watershedv1.Version) string {
	return fmt.Sprintf("%d.%d", v.GetEpoch(), v.GetPosition())
}

// ParseVersion reads what Version returns.
func ParseVersion(s string) (_ *watershedv1.Version, ok bool) {
	epoch, position, _ := strings.Cut(s, ".")
	v := &watershedv1.Version{}
	var e1, e2 error
	v.Epoch, e1 = strconv.ParseUint(epoch, 10, 64)
	v.Position, e2 = strconv.ParseUint(position, 10, 64)
	return v, e1 == nil && e2 == nil
}
