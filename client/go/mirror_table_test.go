package kvd

import (
	"maps"
	"slices"
	"testing"
	"time"
)

func put(key string, partition uint32) Event {
	return Event{Kind: EventPut, Entry: Entry{Key: key, Version: 1}, Partition: partition}
}

func TestARestartDropsOnlyTheKeysOfItsRangeThatDoNotComeAgain(t *testing.T) {
	table := newMirrorTable()
	table.apply(Update{Events: []Event{
		put("a", 1), put("b", 1), put("c", 1), put("d", 2), put("e", 1)}})
	restart := Event{Kind: EventRestart, Entry: Entry{Key: "b"}, End: "e", Partition: 1}
	equal(t, table.apply(Update{Events: []Event{restart, put("c", 1)}}), []Entry{{Key: "b"}})
	equal(t, slices.Sorted(maps.Keys(table.keys)), []string{"a", "c", "d", "e"})
}

func TestANewBeginningKeepsOldKeysUntilItHasCaughtUp(t *testing.T) {
	table := newMirrorTable()
	table.apply(Update{Events: []Event{put("a", 1), put("b", 1)}})
	table.beginAnew()
	equal(t, table.apply(Update{Events: []Event{put("a", 2)}}), nil)
	equal(t, table.apply(Update{CaughtUp: true}), []Entry{{Key: "b"}})
}

func TestOnlyTheClustersTimeHidesAKey(t *testing.T) {
	table, event := newMirrorTable(), put("a", 1)
	event.ExpiresAt = time.UnixMilli(2000)
	table.apply(Update{Events: []Event{event}, AsOf: time.UnixMilli(1999)})
	_, before := table.get("a")
	table.apply(Update{AsOf: time.UnixMilli(2000)})
	_, after := table.get("a")
	equal(t, []bool{before, after}, []bool{true, false})
}

func TestAnAtomicMirrorHidesAKeyOnlyByTheTimeOfItsPartition(t *testing.T) {
	table, event := newMirrorTable(), put("a", 1)
	table.isAtomic, event.ExpiresAt = true, time.UnixMilli(2000)
	table.apply(Update{Events: []Event{event}, CaughtUp: true, AsOf: time.UnixMilli(3000),
		Times: newTimes(map[uint32]uint64{1: 1999, 2: 3000})})
	_, exists := table.get("a")
	equal(t, exists, true)
	clear(table.before)
	table.apply(Update{CaughtUp: true, Times: newTimes(map[uint32]uint64{1: 2000})})
	equal(t, table.netChanges(), []Change{{Entry: Entry{Key: "a"}}})
}
