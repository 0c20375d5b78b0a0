package kvd

import (
	"maps"
	"slices"
	"testing"
	"time"
)

// A holdScene feeds a mirrorHold. Its times are in seconds, of the uptime and of the cluster alike.
type holdScene struct {
	mirrorHold
	now     time.Duration
	version uint64
}

// newHoldScene has the members a and b, which expire at 3, and a key that expires much later.
func newHoldScene(isAtomic bool) *holdScene {
	table := newMirrorTable()
	table.isAtomic = isAtomic
	s := &holdScene{mirrorHold: mirrorHold{table: &table}}
	s.at(1, s.put("a", 3), s.put("b", 3), s.put("late", 99))
	return s
}

func (s *holdScene) put(key string, expiresAt int64) Event {
	s.version++
	return Event{Kind: EventPut,
		Entry: Entry{Key: key, Version: s.version, ExpiresAt: time.Unix(expiresAt, 0)}}
}

// at applies an update that has caught up, and returns the keys that it is seen to change.
func (s *holdScene) at(second int64, events ...Event) (changed []string) {
	update := Update{Events: events, CaughtUp: true, AsOf: time.Unix(second, 0)}
	if s.table.isAtomic {
		update.Times = map[uint32]time.Time{0: update.AsOf}
	}
	since := s.now
	s.now = time.Duration(second) * time.Second
	for _, change := range s.apply(update, since, s.now) {
		changed = append(changed, change.Key)
	}
	return changed
}

func (s *holdScene) keys() []string { return slices.Sorted(maps.Keys(s.table.all())) }

func gone(key string, isCatchingUp bool) Event {
	return Event{Kind: EventDeleted, Entry: Entry{Key: key}, CatchingUp: isCatchingUp}
}

func TestAfterAnOutageAMirrorKeepsItsStateUntilTheExpiredKeysAreBack(t *testing.T) {
	for _, isAtomic := range []bool{true, false} {
		s := newHoldScene(isAtomic)
		equal(t, s.at(10, gone("a", true), s.put("new", 99)), nil)
		equal(t, s.at(11, s.put("a", 14)), nil)
		equal(t, s.keys(), []string{"a", "b", "late"})
		equal(t, s.at(12, s.put("b", 15)), []string{"a", "b", "new"})
		equal(t, s.keys(), []string{"a", "b", "late", "new"})
	}
}

func TestAHoldEndsAfterFiveSecondsEvenIfOutagesGoOn(t *testing.T) {
	s := newHoldScene(true)
	for _, second := range []int64{10, 12, 14} {
		equal(t, s.at(second), nil)
	}
	equal(t, s.at(15), []string{"a", "b"})
}

func TestAMirrorDoesNotWaitForKeysThatAnOutageCannotHaveExpired(t *testing.T) {
	s := newHoldScene(true)
	equal(t, s.at(10, gone("a", false), s.put("b", 13), gone("late", true)),
		[]string{"a", "b", "late"})
	equal(t, [][]string{s.at(11), s.at(12), s.at(13)}, [][]string{nil, nil, {"b"}})
}

func TestABreakOfTheWatchIsAnOutageOnlyIfItLastsASecond(t *testing.T) {
	for lasts, want := range map[time.Duration][]string{
		time.Second:     {"a", "b", "late"},
		time.Second - 1: {"late"},
	} {
		s := newHoldScene(true)
		s.at(2)
		s.onBreak(3*time.Second - lasts)
		s.at(3)
		equal(t, s.keys(), want)
	}
}

func TestAWatchWhoseTimeStandsStillHasAnOutage(t *testing.T) {
	s := newHoldScene(true)
	for ; s.now < 3*time.Second; s.now += time.Second {
		s.apply(Update{CaughtUp: true, AsOf: time.Unix(1, 0)}, s.now, s.now+time.Second)
	}
	equal(t, s.at(4), nil)
	equal(t, s.keys(), []string{"a", "b", "late"})
}

func TestAnOldTimeInTheFirstResponseDoesNotShortenAnOutage(t *testing.T) {
	s := newHoldScene(true)
	s.apply(Update{CaughtUp: true, AsOf: time.Unix(1, 0)}, s.now, 4*time.Second)
	s.now = 4 * time.Second
	equal(t, s.at(4), nil)
}
