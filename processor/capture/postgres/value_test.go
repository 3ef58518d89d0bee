package postgres

import "testing"

func TestValuesBecomeJSON(t *testing.T) {
	for _, c := range []struct {
		encode     encoder
		text, want string
	}{
		{appendNumber, "-1.50e+30", `-1.50e+30`},
		{appendNumber, "-Infinity", `"-Infinity"`},
		{appendBits, "101", `5`},
		{moneyEncoder(2), "($1,234.05)", `-1234.05`},
		{moneyEncoder(2), "0,07 €", `0.07`},
		{moneyEncoder(0), "￥0", `0`},
		{appendTimestamp, "0044-03-15 12:00:00.5+00 BC", `"0044-03-15T12:00:00.5Z BC"`},
		{arrayEncoder(appendNumber, ','), "[0:1][1:2]={{1,NULL},{NaN,4}}", `[[1,null],["NaN",4]]`},
		{arrayEncoder(appendText, ';'), "{(1,1),(0,0);(2,2),(1,1)}", `["(1,1),(0,0)","(2,2),(1,1)"]`},
		{arrayEncoder(appendText, ','), `{"a,\"b\\","NULL",""}`, `["a,\"b\\","NULL",""]`},
	} {
		if got := c.encode(nil, []byte(c.text)); string(got) != c.want {
			t.Errorf("%s gives %s, want %s", c.text, got, c.want)
		}
	}
}

func FuzzMessage(f *testing.F) {
	f.Add([]byte(`{"a\`))
	f.Add([]byte("I\x00\x00\x00\x01N\x00\x01t\x00\x00\x00\x09x"))
	f.Fuzz(func(t *testing.T, data []byte) {
		arrayEncoder(appendTimestamp, ',')(nil, data)
		if m, err := parse(data); m == nil && err == nil {
			t.Error("neither a message nor an error")
		}
	})
}
