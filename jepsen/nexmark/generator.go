package nexmark

import (
	"fmt"
	"math"
	"math/bits"
	"math/rand/v2"
	"strconv"
)

// The topics. Label is the table that q13 looks up, as Debezium writes it.
const (
	Person  = "person"
	Auction = "auction"
	Bid     = "bid"
	Label   = "label"
)

// Topics lists all topics.
var Topics = []string{Person, Auction, Bid, Label}

// Event is a record of a topic.
type Event struct {
	Topic string
	ID    int64 // of its person, auction or label, by which a producer chooses the partition
	Time  int64 // the record's timestamp in ms
	Value []byte
}

// The published defaults of NEXMark's generator.
const (
	// Of every period of events the first is a person, the next three are auctions, and the rest are bids.
	period, auctionsPerPeriod = 50, 3
	firstID, firstCategory    = 1000, 10
	categories                = 5
	activePeople              = 1000
	openAuctions              = 100
	idLead                    = 10  // so many ids may be named before they exist
	hotEvery                  = 100 // the first of so many ids is the hot one
	channels                  = 10_000
	// The sizes that the field `extra` pads events to, on average.
	personBytes, auctionBytes, bidBytes = 200, 500, 100
)

// Labels is the number of rows that q13's table can have.
const Labels = 10_000

// pause is the event time that Markers skips, in ms. It is longer than any window.
const pause = 60_000

var (
	states      = []string{"AZ", "CA", "ID", "OR", "WA", "WY"}
	cities      = []string{"Phoenix", "Los Angeles", "San Francisco", "Boise", "Portland", "Bend", "Redmond", "Seattle", "Kent", "Cheyenne"}
	hotChannels = []string{"Google", "Facebook", "Baidu", "Apple"}
)

// Generator makes events in the order of their times. They are a function of its arguments.
type Generator struct {
	random  *rand.Rand
	start   int64
	rate    int64
	n       int64    // events so far
	urls    []string // by channel; those of the hot ones come last
	letters string   // `extra` is a part of it
}

// NewGenerator returns a generator whose events begin at start, in ms, and come at rate in a second of event time.
func NewGenerator(seed uint64, start, rate int64) *Generator {
	g := &Generator{random: rand.New(rand.NewPCG(seed, 0)), start: start, rate: rate}
	for i := range channels + len(hotChannels) {
		url := fmt.Sprintf("https://www.nexmark.com/%s/%s/%s/item.htm?query=1", g.word(5), g.word(5), g.word(5))
		if i < channels && g.random.IntN(10) > 0 {
			url += fmt.Sprint("&channel_id=", bits.Reverse32(uint32(i))>>1)
		}
		g.urls = append(g.urls, url)
	}
	g.letters = g.exactly(1 << 16)
	return g
}

// Next returns the next person, auction or bid.
func (g *Generator) Next() Event {
	people, place := g.n/period+1, g.n%period
	auctions, now := g.n/period*auctionsPerPeriod+min(place, auctionsPerPeriod), g.now()
	g.n++
	switch {
	case place == 0:
		return g.person(firstID+people-1, now)
	case place <= auctionsPerPeriod:
		seller := g.somebody(people)
		if g.random.IntN(4) > 0 {
			seller = (people - 1) / hotEvery * hotEvery
		}
		return g.auction(firstID+auctions-1, firstID+seller, now)
	}
	oldest := max(auctions-1-openAuctions, 0)
	auction, bidder := oldest+g.random.Int64N(auctions-oldest+idLead), g.somebody(people)
	if g.random.IntN(2) > 0 {
		auction = (auctions - 1) / hotEvery * hotEvery
	}
	if g.random.IntN(4) > 0 {
		bidder = (people-1)/hotEvery*hotEvery + 1
	}
	return g.bid(firstID+auction, firstID+bidder, now)
}

// SkipBids leaves out the bids up to the next person. Their time passes.
func (g *Generator) SkipBids() {
	if place := g.n % period; place > auctionsPerPeriod {
		g.n += period - place
	}
}

// Relabel returns a new version of a row of q13's table, which holds from the next event on.
func (g *Generator) Relabel(id int64) Event {
	now := g.now()
	return Event{Label, id, now, fmt.Appendf(nil, `{"op":"r","after":{"id":%d,"label":%q,"date_time":%d}}`, id, g.word(12), now)}
}

// Markers lets time pass, and returns an event for each topic. Written to every partition, they close all windows so far. They join
// nothing, and their ids are negative.
func (g *Generator) Markers() []Event {
	g.start += pause
	now := g.now()
	markers := []Event{g.bid(-1, -1, now), g.auction(-2, -3, now), g.person(-4, now), g.Relabel(-5)}
	g.start += pause
	return markers
}

func (g *Generator) now() int64 { return g.start + g.n*1000/g.rate }

// somebody returns one of the latest people, counted from 0.
func (g *Generator) somebody(people int64) int64 {
	active := min(people, activePeople)
	return people - active + g.random.Int64N(active+idLead)
}

func (g *Generator) person(id, now int64) Event {
	r := g.random
	name, email := g.word(8)+" "+g.word(8), g.word(7)+"@"+g.word(5)+".example"
	card := fmt.Sprintf("%04d %04d %04d %04d", r.IntN(1e4), r.IntN(1e4), r.IntN(1e4), r.IntN(1e4))
	city, state := cities[r.IntN(len(cities))], states[r.IntN(len(states))]
	extra := g.extra(personBytes - 8 - len(name+email+card+city+state))
	return Event{Person, id, now, fmt.Appendf(nil,
		`{"id":%d,"name":"%s","email_address":"%s","credit_card":"%s","city":"%s","state":"%s","date_time":%d,"extra":"%s"}`,
		id, name, email, card, city, state, now, extra)}
}

// auction returns one that lasts, on average, until openAuctions more have begun.
func (g *Generator) auction(id, seller, now int64) Event {
	lasts := 1 + g.random.Int64N(max(2*openAuctions*period/auctionsPerPeriod*1000/g.rate, 1))
	name, description, initial := g.word(20), g.word(100), g.price()
	return Event{Auction, id, now, fmt.Appendf(nil,
		`{"id":%d,"item_name":"%s","description":"%s","initial_bid":%d,"reserve":%d,"date_time":%d,"expires":%d,"seller":%d,"category":%d,"extra":"%s"}`,
		id, name, description, initial, initial+g.price(), now, now+lasts, seller, firstCategory+g.random.IntN(categories),
		g.extra(auctionBytes-48-len(name)-len(description)))}
}

func (g *Generator) bid(auction, bidder, now int64) Event {
	n := g.random.IntN(channels)
	channel := "channel-" + strconv.Itoa(n)
	if g.random.IntN(2) > 0 {
		n, channel = channels+n%len(hotChannels), hotChannels[n%len(hotChannels)]
	}
	return Event{Bid, auction, now, fmt.Appendf(make([]byte, 0, 280),
		`{"auction":%d,"bidder":%d,"price":%d,"channel":"%s","url":"%s","date_time":%d,"extra":"%s"}`,
		auction, bidder, g.price(), channel, g.urls[n], now, g.extra(bidBytes-32))}
}

// price returns cents from one dollar to a million, with every order of magnitude equally likely.
func (g *Generator) price() int64 { return int64(math.Round(math.Pow(10, 6*g.random.Float64()) * 100)) }

// extra returns a text whose length is within a fifth of size.
func (g *Generator) extra(size int) string {
	size += g.random.IntN(2*size/5) - size/5
	return g.letters[g.random.IntN(len(g.letters)-size):][:size]
}

// word returns from 3 to below most letters.
func (g *Generator) word(most int) string { return g.exactly(3 + g.random.IntN(most-3)) }

func (g *Generator) exactly(n int) string {
	b := make([]byte, n)
	for i := range b {
		b[i] = 'a' + byte(g.random.IntN(26))
	}
	return string(b)
}
