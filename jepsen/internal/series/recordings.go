package series

import (
	"fmt"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/play"
	"github.com/watershed-db/watershed/jepsen/internal/recording"
)

// prepareRecordings refuses a schedule that can't be recorded, and reads the recordings that a simulation continues.
func (s *series) prepareRecordings() (err error) {
	switch {
	case s.o.Record != "":
		return play.CheckRecordable(*s.o.Schedule)
	case !s.o.Simulate || s.o.From == "":
		return nil
	}
	s.report.Options = append(s.report.Options, "upgrade from "+s.o.From)
	s.o.Choices.Recordings, err = recording.List(s.o.From, s.box.Dir)
	return err
}

// unpack has a play continue the recording that its schedule names.
func (s *series) unpack(o *play.Options) error {
	r, ok := lists.Find(s.o.Choices.Recordings, func(r recording.Recording) bool { return r.Name == o.Schedule.Recording })
	switch {
	case !ok:
		return fmt.Errorf("%s has no recording %.32q", s.o.From, o.Schedule.Recording)
	case r.Format > o.Formats[1]:
		return fmt.Errorf("recording %s has format %d, and the simulator only %d", r.Name, r.Format, o.Formats[1])
	}
	if err := r.Check(o.Schedule); err != nil {
		return err
	}
	o.Past, o.Formats[0] = r.Manifest, r.Format
	return r.Unpack(o.Dir)
}
