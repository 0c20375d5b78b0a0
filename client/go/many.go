package kvd

import (
	"context"
	"iter"
	"slices"

	"git.example.org/kvd.git/client/go/internal/pb"
)

// GetMany gets any number of keys. Absent keys are left out. Up to 16,384 distinct keys are read at
// one moment, and more take several reads. See [Atomic].
func (c *Client) GetMany(ctx context.Context, keys []string, options ...ReadOption) (
	map[string]Entry, error) {
	mode, err := atomicityOf(options)
	if err != nil {
		return nil, during("read", err)
	}
	omitsValues := slices.Contains(options, OmitValues)
	if mode != notAtomic {
		entries, err := c.readKeys(ctx, keys, mode, omitsValues)
		if mode == strictlyAtomic || !needsLevel11(err) {
			return entries, err
		}
	}
	entries, err := c.getEach(ctx, keys, options)
	for _, key := range keys {
		if err := c.checkParts(entries[key], omitsValues); err != nil {
			return nil, during("get", err)
		}
	}
	return entries, err
}

// getEach reads each key at its own moment. It also returns keys with parts.
func (c *Client) getEach(ctx context.Context, keys []string, options []ReadOption) (
	map[string]Entry, error) {
	if slices.Contains(keys, "") {
		return nil, during("get", errEmptyKey)
	}
	entries := map[string]Entry{}
	gets := operationsOf(keys, func(key string) operation { return newGet(key, options) })
	err := c.runInRounds(ctx, gets, func(op *operation, a *answer, err error) error {
		if a.GetGet().GetFound() {
			entries[op.key] = newEntry(op.key, a.GetGet())
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return entries, nil
}

// PutMany sets any number of keys, each by a write of its own. Its only option is an expiry time.
// After an error, which names its key, some of the other keys may be written. [Options].Timeout
// applies to each round of up to 1000 keys.
func (c *Client) PutMany(ctx context.Context, values map[string][]byte,
	options ...WriteOption) error {
	terms := putWithoutCopy("", nil, options)
	if terms.err != nil {
		return during("put", terms.err)
	}
	if terms.hasCondition() || terms.requestID != nil || terms.positions != nil {
		return during("put",
			invalid("PutMany takes only an expiry time; use Put or Commit for other options"))
	}
	for key, value := range values {
		if err := checkKeyAndValue(key, value); err != nil {
			return operation{name: "put", key: key}.failed(err)
		}
	}
	puts := func(yield func(operation) bool) {
		for key, value := range values {
			if !yield(newKeyWrite("put", putWithoutCopy(key, value, options))) {
				return
			}
		}
	}
	return c.runInRounds(ctx, puts, func(_ *operation, _ *answer, err error) error { return err })
}

// DeleteMany deletes any number of keys, each by a write of its own, and returns how many existed.
// After an error, which names its key, some of the other keys may be deleted. [Options].Timeout
// applies to each round of up to 1000 keys.
func (c *Client) DeleteMany(ctx context.Context, keys []string) (deleted int, err error) {
	if slices.Contains(keys, "") {
		return 0, during("delete", errEmptyKey)
	}
	deletion := func(key string) operation { return newKeyWrite("delete", Delete(key)) }
	return c.deleteEach(ctx, operationsOf(keys, deletion))
}

// deleteEach counts the deletions that are written. A failed condition is no error.
func (c *Client) deleteEach(ctx context.Context, deletions iter.Seq[operation]) (
	deleted int, _ error) {
	err := c.runInRounds(ctx, deletions, func(_ *operation, a *answer, err error) error {
		if a.GetDelete().GetVersion() != 0 {
			deleted++
		}
		return err
	})
	return deleted, err
}

// newKeyWrite returns the operation of an item that is valid and has no request id.
func newKeyWrite(name string, item Item) operation {
	id := &pb.RequestId{}
	return operation{name: name, key: item.key, id: id, request: item.request(id)}
}

// operationsOf builds each operation only when it is needed.
func operationsOf[T any](inputs []T, build func(T) operation) iter.Seq[operation] {
	return func(yield func(operation) bool) {
		for _, input := range inputs {
			if !yield(build(input)) {
				return
			}
		}
	}
}
