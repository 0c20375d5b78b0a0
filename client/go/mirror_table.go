package kvd

import (
	"bytes"
	"maps"
	"slices"
	"time"
)

// A mirrorTable is the keys that a series of updates leaves.
type mirrorTable struct {
	keys        map[string]Event
	partitions  map[uint32]map[string]bool // Lets a restart visit only its own keys.
	unconfirmed map[string]bool            // These are gone unless they come before CaughtUp.
	asOf        time.Time

	// The former entries of the keys that were written since the last OnUpdate. Nil if the mirror
	// has no such callback.
	before map[string]Entry

	isAtomic bool
	times    map[uint32]time.Time // By partition. Only if atomic.
	soonest  time.Time            // No key expires earlier. Zero: none expires.

	// While the table is frozen, it takes updates but shows its former state. frozen has that state
	// for each key that was written since, with version 0 if the key was absent. Otherwise
	// frozen is nil.
	frozen     map[string]Event
	frozenAsOf time.Time
}

func newMirrorTable() mirrorTable {
	return mirrorTable{keys: map[string]Event{}, partitions: map[uint32]map[string]bool{},
		unconfirmed: map[string]bool{}, before: map[string]Entry{}, times: map[uint32]time.Time{}}
}

// get returns a copy of a key in the shown state.
func (t *mirrorTable) get(key string) (Entry, bool) {
	held, exists := t.shown(key)
	held.Value = bytes.Clone(held.Value)
	return held.Entry, exists
}

// all returns a copy of the shown state.
func (t *mirrorTable) all() map[string]Entry {
	all := map[string]Entry{}
	for key := range t.everyKey {
		if entry, exists := t.get(key); exists {
			all[key] = entry
		}
	}
	return all
}

// everyKey yields the keys of the shown and of the newest state, some of them twice.
func (t *mirrorTable) everyKey(yield func(string) bool) {
	for _, keys := range []map[string]Event{t.keys, t.frozen} {
		for key := range keys {
			if !yield(key) {
				return
			}
		}
	}
}

func (t *mirrorTable) shown(key string) (Event, bool) {
	if !t.isFrozen() {
		return t.newest(key)
	}
	held, hasChanged := t.frozen[key]
	if !hasChanged {
		held = t.keys[key]
	}
	return t.unlessExpired(held, t.frozenAsOf)
}

func (t *mirrorTable) newest(key string) (Event, bool) {
	return t.unlessExpired(t.keys[key], t.asOf)
}

// unlessExpired hides a key whose time is up, because its event may come later.
func (t *mirrorTable) unlessExpired(held Event, asOf time.Time) (Event, bool) {
	if held.Version == 0 || !t.isAtomic && held.isExpiredAt(asOf) {
		return Event{}, false
	}
	return held, true
}

func (t *mirrorTable) expiringKeys() map[string]bool {
	keys := map[string]bool{}
	for key := range t.everyKey {
		if !t.keys[key].ExpiresAt.IsZero() || !t.frozen[key].ExpiresAt.IsZero() {
			keys[key] = true
		}
	}
	return keys
}

func (t *mirrorTable) isFrozen() bool { return t.frozen != nil }

func (t *mirrorTable) freeze() { t.frozen, t.frozenAsOf = map[string]Event{}, t.asOf }

// thaw shows the newest state again, and returns what has changed while the table was frozen.
func (t *mirrorTable) thaw() (changes []Entry) {
	for _, key := range slices.Sorted(maps.Keys(t.frozen)) {
		if now := t.keys[key].Entry; !isSame(t.frozen[key].Entry, now) {
			now.Key = key
			changes = append(changes, now)
		}
	}
	t.frozen = nil
	return changes
}

// preserve must be called before a key is written.
func (t *mirrorTable) preserve(key string) {
	if _, isKnown := t.frozen[key]; t.isFrozen() && !isKnown {
		t.frozen[key] = t.keys[key]
	}
}

func isSame(a, b Entry) bool { return a.Version == b.Version && bytes.Equal(a.Value, b.Value) }

func (e Event) isExpiredAt(now time.Time) bool {
	return !e.ExpiresAt.IsZero() && !e.ExpiresAt.After(now)
}

// beginAnew prepares for a watch from the state.
func (t *mirrorTable) beginAnew() {
	for key := range t.keys {
		t.unconfirmed[key] = true
	}
}

// apply returns what has changed. A key that is gone has version 0.
func (t *mirrorTable) apply(update Update) (changes []Entry) {
	if len(t.keys) == 0 { // Growing step by step would cost more than filling.
		t.keys = make(map[string]Event, len(update.Events))
		changes = slices.Grow(changes, len(update.Events))
	}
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
	maps.Copy(t.times, update.Times)
	return t.expire(changes)
}

// expire erases the keys whose time is up in their partition.
func (t *mirrorTable) expire(changes []Entry) []Entry {
	isDue := func(now time.Time) bool { return !now.Before(t.soonest) }
	if t.soonest.IsZero() || !slices.ContainsFunc(slices.Collect(maps.Values(t.times)), isDue) {
		return changes
	}
	t.soonest = time.Time{}
	for key, held := range t.keys {
		if held.isExpiredAt(t.times[held.Partition]) {
			changes = t.erase(key, changes)
		} else {
			t.expect(held.ExpiresAt)
		}
	}
	return changes
}

func (t *mirrorTable) expect(end time.Time) {
	if t.soonest.IsZero() || !end.IsZero() && end.Before(t.soonest) {
		t.soonest = end
	}
}

func (t *mirrorTable) remember(key string) {
	if _, isKnown := t.before[key]; t.before != nil && !isKnown {
		t.before[key] = t.keys[key].Entry
	}
}

// netChanges compares the keys with before. Only the version tells that parts have changed.
func (t *mirrorTable) netChanges() (changes []Change) {
	for _, key := range slices.Sorted(maps.Keys(t.before)) {
		old, now := t.before[key], t.keys[key].Entry
		if (old.Version == 0) != (now.Version == 0) || !bytes.Equal(old.Value, now.Value) ||
			(old.HasParts || now.HasParts) && old.Version != now.Version {
			now.Key, now.Value = key, bytes.Clone(now.Value)
			changes = append(changes, Change{now, now.Version != 0})
		}
	}
	return changes
}

func (t *mirrorTable) put(event Event, changes []Entry) []Entry {
	old, exists := t.keys[event.Key]
	if !exists || !event.Renewal {
		t.remember(event.Key)
	}
	t.preserve(event.Key)
	t.expect(event.ExpiresAt)
	if exists {
		delete(t.partitions[old.Partition], event.Key)
	}
	if t.partitions[event.Partition] == nil {
		t.partitions[event.Partition] = map[string]bool{}
	}
	t.keys[event.Key], t.partitions[event.Partition][event.Key] = event, true
	if isSame(old.Entry, event.Entry) {
		return changes
	}
	return append(changes, event.Entry)
}

func (t *mirrorTable) erase(key string, changes []Entry) []Entry {
	old, exists := t.keys[key]
	if !exists {
		return changes
	}
	t.remember(key)
	t.preserve(key)
	delete(t.keys, key)
	delete(t.partitions[old.Partition], key)
	return append(changes, Entry{Key: key})
}
