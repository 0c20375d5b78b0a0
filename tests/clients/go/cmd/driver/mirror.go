package main

import (
	"context"
	"sync"

	kvd "git.example.org/kvd.git/client/go"
)

// An updateLog has the updates of a mirror that were not asked for yet.
type updateLog struct {
	mu      sync.Mutex
	updates []object
}

func (l *updateLog) add(mirror *kvd.Mirror, changes []kvd.Change) {
	var encoded []object
	for _, change := range changes {
		if change.Exists {
			encoded = append(encoded, encode(change.Entry))
		} else {
			encoded = append(encoded, object{"key": []byte(change.Key)})
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.updates = append(l.updates, object{"changes": encoded, "entries": entriesOf(mirror)})
}

func (l *updateLog) take() (updates []object) {
	l.mu.Lock()
	defer l.mu.Unlock()
	updates, l.updates = l.updates, []object{}
	return updates
}

func entriesOf(mirror *kvd.Mirror) []object {
	entries := []object{}
	for _, entry := range mirror.All() {
		entries = append(entries, encode(entry))
	}
	return entries
}

func (c *call) mirror(ctx context.Context, client *kvd.Client) error {
	var options kvd.MirrorOptions
	if c.RecordUpdates {
		updateLogs.set(c.Client, &updateLog{updates: []object{}})
		options.OnUpdate = kvd.OnChanges(updateLogs.get(c.Client).add)
	}
	mirror, err := client.Mirror(ctx, string(c.Prefix), options, c.readOptions()...)
	mirrors.set(c.Client, mirror)
	return err
}
