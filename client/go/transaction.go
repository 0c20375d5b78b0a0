package kvd

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"git.example.org/kvd.git/client/go/internal/pb"
)

const longestConflictPause = 500 * time.Millisecond

// A Tx is one run of the function of [Client.Transact]. It is not safe for concurrent use.
type Tx struct {
	client  *Client
	ctx     context.Context
	read    map[string]Entry // An absent key has version 0.
	written map[string]Item
	moments int   // How many calls have filled read.
	err     error // The first failure. It fails the run, even if the function ignores it.
}

// Transact runs a function, and commits its writes if no key that it read has changed. Otherwise it
// runs the function again, so the function must have no other effects. If the conflicts last until
// the deadline, it fails with [ReasonOverloaded].
//
// An error of the function drops its writes, and is returned. The function never runs again after
// an error. Separate reads may see different moments, but such a run is never committed.
func (c *Client) Transact(ctx context.Context, function func(*Tx) error) error {
	deadline := c.deadline(ctx)
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	for runs := 1; ; runs++ {
		if err := c.interrupted(ctx); err != nil {
			return during("transaction", err)
		}
		began := time.Now()
		tx := &Tx{client: c, ctx: ctx, read: map[string]Entry{}, written: map[string]Item{}}
		if err := function(tx); err != nil {
			return err
		}
		err := tx.commit()
		conflict := as[*ConditionError](err)
		if conflict == nil {
			return err
		}
		took := time.Since(began)
		pause := rand.N(min(took<<min(runs-1, 3), longestConflictPause) + 1)
		// A commit that is cut short would have an unknown outcome.
		if pause+2*took+leastTime >= time.Until(deadline) {
			return during("transaction", tooManyConflicts(conflict.Key, runs))
		}
		c.sleep(ctx, pause)
	}
}

func tooManyConflicts(key string, runs int) error {
	message := fmt.Sprintf("the transaction ran %d times, and each time another write came first, "+
		"last of key %s; not written; allow it more time", runs, quote(key))
	return &RefusedError{Reason: ReasonOverloaded, Message: message,
		Metadata: map[string]string{"conflicts": strconv.Itoa(runs)}}
}

// Get returns the value of a key, or [ErrNotFound]. It sees the writes of this run, and gives the
// same answer for a key that it has read before.
func (tx *Tx) Get(key string) ([]byte, error) {
	values, err := tx.GetMany([]string{key})
	value, found := values[key]
	if err == nil && !found {
		return nil, ErrNotFound
	}
	return value, err
}

// GetMany is like [Tx.Get], with one call for all keys. Absent keys are left out.
func (tx *Tx) GetMany(keys []string) (map[string][]byte, error) {
	if tx.fetch(keys); tx.err != nil {
		return nil, tx.err
	}
	values := map[string][]byte{}
	for _, key := range keys {
		own, isWritten := tx.written[key]
		if put := own.write.GetPut(); put != nil {
			values[key] = bytes.Clone(put.Value)
		} else if !isWritten && tx.read[key].Version != 0 {
			values[key] = bytes.Clone(tx.read[key].Value)
		}
	}
	return values, nil
}

func (tx *Tx) fetch(keys []string) {
	unknown := slices.DeleteFunc(slices.Clone(keys), func(key string) bool {
		_, isRead := tx.read[key]
		_, isWritten := tx.written[key]
		return isRead || isWritten
	})
	if tx.err != nil || len(unknown) == 0 {
		return
	}
	slices.Sort(unknown)
	unknown = slices.Compact(unknown)
	entries, err := tx.client.Read(tx.ctx, unknown)
	for _, key := range unknown {
		tx.read[key] = entries[key]
	}
	tx.moments, tx.err = tx.moments+1, err
}

// Put sets a key at the commit. It takes an expiry option, but no condition.
func (tx *Tx) Put(key string, value []byte, options ...WriteOption) {
	item := Put(key, bytes.Clone(value), options...)
	if w := item.write; w.IfVersion != nil || w.IfValue != nil || w.IfExists != nil {
		item.err = invalid("a put of a function takes no condition; get the key instead")
	}
	tx.written[key] = item
}

// Delete removes a key at the commit.
func (tx *Tx) Delete(key string) { tx.written[key] = Delete(key) }

// commit reports a conflict as a ConditionError.
func (tx *Tx) commit() error {
	if tx.err != nil {
		return tx.err
	}
	if len(tx.written) == 0 {
		return tx.confirmReads()
	}
	for key, entry := range tx.read {
		if _, isWritten := tx.written[key]; !isWritten {
			tx.written[key] = Check(key)
		}
		tx.written[key].write.IfVersion = &entry.Version
	}
	var items []Item
	for _, key := range slices.Sorted(maps.Keys(tx.written)) {
		items = append(items, tx.written[key])
	}
	return tx.client.Commit(tx.ctx, items)
}

func (tx *Tx) confirmReads() error {
	if tx.moments <= 1 {
		return nil
	}
	keys := slices.Collect(maps.Keys(tx.read))
	now, err := tx.client.read(tx.ctx, keys, &pb.ReadRequest{OmitValues: true})
	if err != nil {
		return err
	}
	for key, entry := range tx.read {
		if now[key].Version != entry.Version {
			return &ConditionError{key, now[key].Version}
		}
	}
	return nil
}
