// Cards raises an alert when a card is used abroad, and says what it spent when it has been quiet for an hour.
package main

import processor "github.com/watershed-db/watershed/processor/sdk/go"

type card struct {
	Home  string
	Spent float64
}

type payment struct {
	Amount  float64
	Country string
}

type alert struct {
	Alert string
	Spent float64
}

func watch(c *card, event processor.Event[payment], out *processor.Out[alert]) error {
	p := event.Record
	if p == nil { // the timer has come
		out.Give(alert{"quiet", c.Spent})
		out.Forget()
		return nil
	}
	c.Spent += p.Amount
	if c.Home == "" {
		c.Home = p.Country
	}
	if p.Country != c.Home {
		out.Give(alert{"abroad", p.Amount})
	}
	out.Timer("quiet", event.Time+3_600_000)
	return nil
}

func main() { processor.Serve("cards", processor.Fold("watch", 1, watch)) }
