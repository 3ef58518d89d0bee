package demo

import (
	"fmt"
	"math/rand/v2"
	"strconv"

	"github.com/watershed-db/watershed/jepsen/oracle"
)

// The job file's settings, for the generator.
const (
	requestsTopic = "ride-requests"
	pingsTopic    = "driver-pings"
	sinkTopic     = "surge"
	jobName       = "surge"

	windowSize  = 5_000 // milliseconds, like all of these
	lateness    = 3_000
	bound       = 1_000
	maxFuture   = 60_000
	hour        = 3_600_000
	year        = 365 * 24 * hour
	cellLetters = 6
)

// topics are those of the job's sources, in their order.
var topics = []string{requestsTopic, pingsTopic}

// event is a record to be sent.
type event struct {
	body   []byte
	marker bool // its time until a query shows it is measured
}

func eventOf(format string, args ...any) event { return event{body: fmt.Appendf(nil, format, args...)} }

// place is a spot on Earth.
type place struct{ lat, lon float64 }

// cell returns the key of the place's rows.
func (p place) cell() string {
	v, _ := oracle.Geohash(oracle.MakeFloat(p.lat), oracle.MakeFloat(p.lon), cellLetters) // it fails only off Earth
	return v.Text
}

func (p place) json() string {
	return `"lat":` + strconv.FormatFloat(p.lat, 'g', -1, 64) + `,"lon":` + strconv.FormatFloat(p.lon, 'g', -1, 64)
}

const (
	hotPlaces  = 3  // half of all events come from these
	gridPlaces = 12 // the city is a square with this many cells per side
	drivers    = 400
)

// city lists the places of the city, the hot ones first.
func city() []place {
	var out []place
	for i := range gridPlaces {
		for k := range gridPlaces {
			out = append(out, place{40.70 + float64(i)*0.0055, -74.01 + float64(k)*0.011})
		}
	}
	return out
}

// markerPlace is a spot in the sea that only a region's markers use.
func markerPlace(region int) place { return place{5.0, -30.0 + float64(region)} }

// eventGenerator generates the events of one partition. Both regions serve the same city, so most rows have events of both.
type eventGenerator struct {
	random   *rand.Rand
	places   []place
	requests bool
	marker   place
	begun    bool // an event was generated
}

func newScript(seed uint64, requests bool, region int) *eventGenerator {
	return &eventGenerator{random: rand.New(rand.NewPCG(seed, 1)), places: city(), requests: requests, marker: markerPlace(region)}
}

// next returns an event as it reaches the log at now: mostly slightly out of order, sometimes late, rarely absurd.
func (s *eventGenerator) next(now int64) event {
	if !s.begun { // without a watermark, an event from 1970 would count, in a window that is gone at once
		s.begun = true
		return s.tick(now)
	}
	r := s.random
	t := now - r.Int64N(900)
	switch p := r.IntN(1000); {
	case p < 30:
		t = now - 1_000 - r.Int64N(4_000) // slow, most of it within the allowed lateness
	case p < 40:
		t = now - 10_000 - r.Int64N(20_000) // late
	case p < 42:
		t = 0 // a clock that was never set
	case p < 45:
		t = now + maxFuture + hour + r.Int64N(10*year) // a clock that runs ahead
	}
	p := s.places[r.IntN(len(s.places))]
	if r.IntN(2) == 0 {
		p = s.places[r.IntN(hotPlaces)]
	}
	if !s.requests {
		return s.ping(t, p)
	}
	return s.request(t, p, 300+r.Int64N(6_000))
}

func (s *eventGenerator) request(t int64, p place, cents int64) event {
	fare := strconv.FormatFloat(float64(cents)/100, 'f', 2, 64)
	switch s.random.IntN(400) {
	case 0: // invalid: cut off
		return eventOf(`{"ts":%d,"rider":`, t)
	case 1: // invalid: it has no cell
		return eventOf(`{"ts":%d,"fare":%s}`, t, fare)
	case 2: // invalid: the fare is no number
		return eventOf(`{"ts":%d,%s,"fare":"free"}`, t, p.json())
	case 3, 4, 5, 6: // filtered: cancelled
		fare = "0"
	}
	return eventOf(`{"ts":%d,"rider":"r%d",%s,"fare":%s}`, t, s.random.IntN(5_000), p.json(), fare)
}

func (s *eventGenerator) ping(t int64, p place) event {
	driver := s.random.IntN(drivers)
	if s.random.IntN(400) == 0 { // invalid: it has no cell
		return eventOf(`{"ts":%d,"driver_id":"d%d"}`, t, driver)
	}
	return eventOf(`{"ts":%d,"driver_id":"d%d",%s}`, t, driver, p.json())
}

// mark returns the region's marker at now.
func (s *eventGenerator) mark(now int64) event {
	e := eventOf(`{"ts":%d,"rider":"marker",%s,"fare":1.0}`, now, s.marker.json())
	e.marker = true
	return e
}

// closing returns an event that moves the watermark past all windows with events up to now.
func (s *eventGenerator) closing(now int64) event { return s.tick(closingTime(now)) }

// tick returns an event of the time t that moves the watermark, and is not counted itself.
func (s *eventGenerator) tick(t int64) event {
	if s.requests {
		return eventOf(`{"ts":%d,%s,"fare":0}`, t, s.marker.json())
	}
	return eventOf(`{"ts":%d}`, t)
}

// closingTime is the event time that closes all windows up to now.
func closingTime(now int64) int64 { return now + windowSize + lateness + bound }
