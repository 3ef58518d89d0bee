package sql

// show reads what follows SHOW. A statement about jobs is short for a query of the catalog.
func (p *parser) show(at Pos) Statement {
	switch {
	case p.take("tables"):
		return queryAt(at, "SELECT tablename AS name FROM pg_catalog.pg_tables ORDER BY 1")
	case p.take("materialized", "views"):
		return queryAt(at, "SELECT matviewname AS name FROM pg_catalog.pg_matviews ORDER BY 1")
	case p.sees("create", "source"), p.seesAny("sources", "sinks"):
		fail(p.next(), Unsupported, "psql, or SHOW CREATE MATERIALIZED VIEW name, which shows the job's whole file", "only the SQL port shows sources and sinks")
	case p.take("create"):
		name := quote(p.shownName())
		return queryAt(at, "SELECT "+name+"::text AS name, job_definition("+name+") AS create_sql")
	}
	return &Show{at, p.setting()}
}

// describe reads the name after DESCRIBE, and returns the query of that relation's columns.
func (p *parser) describe(at Pos) *Select {
	p.take("public", ".")
	name := quote(spell(p.createdName("the name of a relation")))
	return queryAt(at, "SELECT attname AS name, format_type(atttypid, atttypmod) AS type FROM pg_catalog.pg_attribute WHERE attrelid = "+name+"::regclass ORDER BY attnum")
}

// shownName reads what follows SHOW CREATE. Clients list a job as a table or a view too, and a pipe is created as a sink.
func (p *parser) shownName() string {
	if !p.take("materialized", "view") && !p.take("view") && !p.take("table") && !p.take("sink") {
		p.unexpected("MATERIALIZED VIEW")
	}
	p.take("public", ".")
	return p.createdName("the name of a job").Text
}

// queryAt is Fill for a query.
func queryAt(at Node, text string) *Select {
	p := parserAt(at, text)
	p.reading = true
	return p.query()
}
