package kvd

import (
	"bytes"
	"maps"
	"time"
)

// A mirrorTable is the keys that a series of updates leaves.
type mirrorTable struct {
	keys        map[string]Event
	partitions  map[uint32]map[string]bool // Lets a restart visit only its own keys.
	unconfirmed map[string]bool            // These are gone unless they come before CaughtUp.
	asOf        time.Time
}

func newMirrorTable() mirrorTable {
	return mirrorTable{keys: map[string]Event{}, partitions: map[uint32]map[string]bool{},
		unconfirmed: map[string]bool{}}
}

// get hides a key whose time is up, because its event may come later.
func (t *mirrorTable) get(key string) (Entry, bool) {
	held, exists := t.keys[key]
	if !exists || !held.ExpiresAt.IsZero() && !held.ExpiresAt.After(t.asOf) {
		return Entry{}, false
	}
	held.Value = bytes.Clone(held.Value)
	return held.Entry, true
}

// beginAnew prepares for a watch from the state.
func (t *mirrorTable) beginAnew() {
	for key := range t.keys {
		t.unconfirmed[key] = true
	}
}

// apply returns what has changed. A key that is gone has version 0.
func (t *mirrorTable) apply(update Update) (changes []Entry) {
	doomed := map[string]bool{} // These are gone unless a put follows.
	for _, event := range update.Events {
		switch event.Kind {
		case EventPut:
			delete(doomed, event.Key)
			delete(t.unconfirmed, event.Key)
			changes = t.put(event, changes)
		case EventDeleted, EventExpired:
			changes = t.erase(event.Key, changes)
		case EventRestart:
			for key := range t.partitions[event.Partition] {
				if key >= event.Key && (event.End == "" || key < event.End) {
					doomed[key] = true
				}
			}
		}
	}
	if update.CaughtUp {
		maps.Copy(doomed, t.unconfirmed)
		clear(t.unconfirmed)
	}
	for key := range doomed {
		changes = t.erase(key, changes)
	}
	if !update.AsOf.IsZero() {
		t.asOf = update.AsOf
	}
	return changes
}

func (t *mirrorTable) put(event Event, changes []Entry) []Entry {
	old := t.keys[event.Key]
	delete(t.partitions[old.Partition], event.Key)
	if t.partitions[event.Partition] == nil {
		t.partitions[event.Partition] = map[string]bool{}
	}
	t.keys[event.Key], t.partitions[event.Partition][event.Key] = event, true
	if old.Version == event.Version && bytes.Equal(old.Value, event.Value) {
		return changes
	}
	return append(changes, event.Entry)
}

func (t *mirrorTable) erase(key string, changes []Entry) []Entry {
	old, exists := t.keys[key]
	if !exists {
		return changes
	}
	delete(t.keys, key)
	delete(t.partitions[old.Partition], key)
	return append(changes, Entry{Key: key})
}
