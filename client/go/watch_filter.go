package kvd

import (
	"bytes"
	"fmt"
	"slices"
)

const (
	maxKnownBytes    = 4 << 20
	bytesPerKnownKey = 16
	firstStateMark   = "\x00" // It marks the tokens of a strict watch until it has caught up.
)

// A watchFilter makes sure that a watch reports every deletion, and a strict one every change, or
// else fails. The rules are in tests/clients/rules.md, under "Watching".
type watchFilter struct {
	strict, restarts bool
	hasCaughtUp      bool

	// known has the keys that the program may have, by partition. Nil if they are not all known.
	known      map[uint32]map[string]struct{}
	knownBytes int

	// unseenKey is the single watched key until its first event, if the program may have that key
	// from earlier.
	unseenKey string
}

func newWatchFilter(o WatchOptions) *watchFilter {
	f := &watchFilter{strict: o.Strict, restarts: o.Restarts,
		hasCaughtUp: len(o.Resume) > 0 && !bytes.HasPrefix(o.Resume, []byte(firstStateMark))}
	hasState := len(o.Resume) == 0 && !o.FromNow
	if !o.Restarts && (hasState || o.Key != "") {
		f.known = map[uint32]map[string]struct{}{}
	}
	if !hasState {
		f.unseenKey = o.Key
	}
	return f
}

// nodeToken returns the token as the node has sent it.
func nodeToken(resume []byte) []byte { return bytes.TrimPrefix(resume, []byte(firstStateMark)) }

// apply returns what the program gets for update, or fails with [ReasonHistoryLost].
func (f *watchFilter) apply(update Update) (Update, error) {
	for _, event := range update.Events {
		switch {
		case f.strict && f.hasCaughtUp && (event.CatchingUp || isRestart(event)):
			return Update{}, historyLost(event, "merged", "so a strict watch cannot deliver "+
				"every change; to go on with the newest state of each key, resume with the "+
				"option SameHistory instead of Strict")
		case isRestart(event) && !f.restarts && f.known == nil:
			return Update{}, historyLost(event, "restarted", "and this watch cannot tell which "+
				"keys were deleted, because it did not begin with the state or has more than "+
				"4 MiB of names; discard what you have of these keys and watch from the state, "+
				"or handle EventRestart and set the option Restarts")
		}
	}
	if f.known != nil {
		update.Events = f.track(update.Events)
		if f.knownBytes > maxKnownBytes {
			f.known = nil
		}
	}
	f.hasCaughtUp = f.hasCaughtUp || update.CaughtUp
	if f.strict && !f.hasCaughtUp {
		update.Resume = append([]byte(firstStateMark), update.Resume...)
	}
	return update, nil
}

// track notes the events, and returns them with deletions in place of their restarts.
func (f *watchFilter) track(events []Event) []Event {
	if f.unseenKey != "" && len(events) > 0 {
		f.note(Event{Kind: EventPut, Entry: Entry{Key: f.unseenKey}, Partition: events[0].Partition})
		f.unseenKey = ""
	}
	if !slices.ContainsFunc(events, isRestart) {
		for _, event := range events {
			f.note(event)
		}
		return events
	}
	lastPut := map[string]int{}
	for at, event := range events {
		if event.Kind == EventPut {
			lastPut[event.Key] = at
		}
	}
	var told []Event
	for at, event := range events {
		if !isRestart(event) {
			told = append(told, f.note(event))
			continue
		}
		var gone []string
		for key := range f.known[event.Partition] {
			if key >= event.Key && (event.End == "" || key < event.End) && lastPut[key] <= at {
				gone = append(gone, key)
			}
		}
		slices.Sort(gone)
		for _, key := range gone {
			told = append(told, f.note(Event{Kind: EventDeleted, Entry: Entry{Key: key},
				Partition: event.Partition, CatchingUp: true}))
		}
	}
	return told
}

func (f *watchFilter) note(event Event) Event {
	keys := f.known[event.Partition]
	if keys == nil {
		keys = map[string]struct{}{}
		f.known[event.Partition] = keys
	}
	before := len(keys)
	if event.Kind == EventPut {
		keys[event.Key] = struct{}{}
	} else {
		delete(keys, event.Key)
	}
	f.knownBytes += (len(keys) - before) * (bytesPerKnownKey + len(event.Key))
	return event
}

func isRestart(event Event) bool { return event.Kind == EventRestart }

func historyLost(event Event, history, consequence string) error {
	return &RefusedError{Reason: ReasonHistoryLost,
		Metadata: map[string]string{"partition": fmt.Sprint(event.Partition), "history": history},
		Message: fmt.Sprintf("the nodes no longer have all changes of partition %d, %s",
			event.Partition, consequence)}
}
