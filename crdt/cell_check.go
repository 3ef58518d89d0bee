package crdt

import "fmt"

// check fails where MergeEncoded does, but copies no values: a job may have a cell for each record. c gives the schema, and is scratch.
func (c *Cell) check(encoded []byte) error {
	r := open(encoded)
	if n, spans := r.cellHead(); n != len(c.cols) || spans != c.spans {
		r.Fail("another schema")
	}
	c.mergeHead(&r)
	for i := 0; i < len(c.cols) && !r.Failed(); i++ {
		a := &c.cols[i]
		switch op, param, empty := r.columnHead(); {
		case op != a.op || param != a.param:
			r.Fail("column %d has op %d with the parameter %d", i, op, param)
		case !empty:
			a.check(&r)
		}
	}
	if err := r.Done(); err != nil {
		return fmt.Errorf("cell: %w", err)
	}
	return nil
}

// check takes one payload, and fails where mergeFrom does.
func (a *column) check(r *reader) {
	switch a.op {
	case OpRecords, OpCount:
		r.count()
	case OpMin, OpMax:
		r.value()
	case OpFirst, OpLast:
		r.skipPicked()
	case OpDistinct:
		r.set()
	case OpArgMin, OpArgMax, OpBottomN, OpTopN, OpCollect:
		r.entries(make([]entry, 0, fewEntries), a.op, a.param)
	default:
		a.reset()
		a.mergeFrom(r)
	}
}
