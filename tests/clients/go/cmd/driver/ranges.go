package main

import (
	"context"
	"errors"
	"iter"

	kvd "git.example.org/kvd.git/client/go"
)

// A reader is a client or a snapshot.
type reader interface {
	Scan(context.Context, kvd.Range, ...kvd.ReadOption) iter.Seq2[kvd.Entry, error]
	ScanPage(context.Context, kvd.Range, int, []byte, ...kvd.ReadOption) (kvd.Page, error)
	Count(context.Context, kvd.Range, ...kvd.ReadOption) (int64, error)
}

func (c *call) reader(client *kvd.Client) reader {
	if c.Snapshot != nil {
		return snapshots.get(*c.Snapshot)
	}
	return client
}

func (c *call) snapshot(ctx context.Context, client *kvd.Client) error {
	var ranges []kvd.Range
	for _, each := range c.Ranges {
		ranges = append(ranges, each.keyRange())
	}
	snapshot, err := client.Snapshot(ctx, ranges...)
	if err != nil {
		return err
	}
	snapshots.set(c.ID, snapshot)
	c.print("note", object{"open": true})
	<-c.ctx.Done()
	return snapshot.Close()
}

func (c *call) function(ctx context.Context, client *kvd.Client) (result object, err error) {
	runs := 0
	err = client.Transact(ctx, func(tx *kvd.Tx) (err error) {
		runs++
		if result, err = c.perform(tx); err == nil {
			c.announce(runs)
		}
		return err
	})
	return result, err
}

func (c *call) perform(tx *kvd.Tx) (object, error) {
	if c.Guard != nil {
		tx.Require(locks.get(*c.Guard))
	}
	scans := [][]object{}
	for _, step := range c.Steps {
		switch key := string(step.Key); step.Action {
		case "put":
			tx.Put(key, step.Value, step.options()...)
		case "delete":
			tx.Delete(key)
		case "increment":
			tx.Increment(key, step.By)
		case "append":
			tx.Append(key, step.Value, step.options()...)
		case "get":
			if _, err := tx.Get(key); err != nil && !errors.Is(err, kvd.ErrNotFound) {
				return nil, err
			}
		case "delete_prefix":
			if _, err := tx.DeleteRange(step.keyRange()); err != nil {
				return nil, err
			}
		case "scan":
			found, err := tx.Scan(step.keyRange(), step.readOptions()...)
			entries := []object{}
			for _, entry := range found {
				entries = append(entries, encode(entry))
			}
			if scans = append(scans, entries); err != nil ||
				step.StopAt != nil && len(found) >= *step.StopAt {
				return object{"scans": scans, "stopped": true}, err
			}
		}
	}
	return object{"scans": scans, "stopped": false}, nil
}
