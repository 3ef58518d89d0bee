package sql

// All that a job names is in the schema public, which its text may write or leave out.

// skipPublic moves past that schema's name, if it stands before another name.
func (p *parser) skipPublic() {
	if t := p.next(); p.script == nil && t.text == "public" && t.isName() && p.peek(1).is(".") {
		p.at += 2
	}
}

// skipPublicOfColumn is skipPublic for public.relation.column. A column may be named public too, so FROM must have written the same.
func (p *parser) skipPublicOfColumn() {
	if p.reading || p.next().text != "public" || !p.peek(3).is(".") {
		return
	}
	if p.inPublic == nil {
		p.inPublic = map[string]bool{}
		for i := 0; i+4 < len(p.tokens); i++ {
			t := p.tokens[i:]
			if (t[0].is("from") || t[0].is("join")) && t[1].text == "public" && t[2].is(".") && !t[4].is(".") {
				p.inPublic[t[3].text] = true
			}
		}
	}
	if p.inPublic[p.peek(2).text] {
		p.skipPublic()
	}
}
