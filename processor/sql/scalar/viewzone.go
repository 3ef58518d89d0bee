package scalar

// enterZone has a job translate as a session in a time zone does, until leave is called. One expression may have parts from views with
// different zones. With "" or UTC it translates as any job does.
func (t *translator) enterZone(zone string) (leave func()) {
	reader, inView := t.reader, t.inView
	t.reader, t.inView = nil, zone != "" && zone != "UTC"
	if t.inView {
		t.reader = &Reader{Zone: zone}
	}
	return func() { t.reader, t.inView = reader, inView }
}
