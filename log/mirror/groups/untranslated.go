package groups

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
)

// Why a group is Untranslated, and what to do.
const (
	isShareGroup = "it is a share group, which would start at the topic's end. Set its share.auto.offset.reset to earliest in this region, " +
		"and then add it to the mirrors' offsets.except"
	isUndecided = "it is in none of the mirrors' lists. Add it to offsets.groups if its name means one application in all regions, " +
		"and otherwise to offsets.except"
	readsOtherTopic = "the topic is not flat, or only one region writes it. Give the job a flat sink that every region writes, " +
		"or run the group in every region, or add it to the mirrors' offsets.except"
)

// findUntranslated lists the origin's groups that read a job's topic, and get no position in this region.
func (m *term) findUntranslated(ctx context.Context, outputs Outputs, now time.Time) error {
	written := append(lists.Map(outputs.Sinks, func(s Sink) string { return s.Topic }), outputs.Others...)
	shared, err := m.shareGroupsOn(ctx, written)
	if err != nil {
		return err
	}
	others, err := m.groupsOn(ctx, outputs.Others)
	if err != nil {
		return err
	}
	list := slices.Concat(shared, others, m.undecidedOn(outputs.Sinks))
	slices.SortFunc(list, func(a, b Status) int { return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Group, b.Group)) })
	m.mu.Lock()
	defer m.mu.Unlock()
	for i, s := range list {
		before, _ := lists.Find(m.untranslated, func(x Status) bool { return x.Group == s.Group && x.Topic == s.Topic })
		list[i].State, list[i].UpToDate = Untranslated, cmp.Or(before.UpToDate, now)
	}
	m.untranslated = list
	return nil
}

// undecidedOn returns the consumer groups of some sinks that no list names. Their commits in this region don't count, since a mirror
// may have left them there.
func (m *term) undecidedOn(sinks []Sink) (list []Status) {
	for _, s := range sinks {
		for _, name := range m.readersOf(s.Topic) {
			if !m.c.translates(name) {
				list = append(list, Status{Group: name, Topic: s.Topic, Detail: isUndecided})
			}
		}
	}
	return list
}

// shareGroupsOn returns the share groups that read some topics only in the origin.
func (m *term) shareGroupsOn(ctx context.Context, topics []string) (list []Status, err error) {
	if len(topics) == 0 {
		return nil, nil
	}
	there, err := shareGroupsIn(ctx, m.c.Remote)
	if err != nil || len(there) == 0 {
		return nil, err
	}
	here, err := shareGroupsIn(ctx, m.c.Local)
	for name, read := range there {
		for _, topic := range read {
			if m.c.watches(name) && slices.Contains(topics, topic) && !slices.Contains(here[name], topic) {
				list = append(list, Status{Group: name, Topic: topic, Detail: isShareGroup})
			}
		}
	}
	return list, err
}

// groupsOn returns the consumer groups that read some topics only in the origin.
func (m *term) groupsOn(ctx context.Context, topics []string) (list []Status, err error) {
	for _, topic := range topics {
		for name, here := range commitsIn(ctx, m.c.Local, m.readersOf(topic)) {
			err = cmp.Or(err, here.Err)
			if len(commitsOn(topic, here)) == 0 {
				list = append(list, Status{Group: name, Topic: topic, Detail: readsOtherTopic})
			}
		}
	}
	return list, err
}
