package kvd

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
)

const mostAtOnce = 500

// GetMany gets any number of keys. Absent keys are left out. Up to 16,384 distinct keys are read at
// one moment, and more take several reads. See [Atomic].
func (c *Client) GetMany(ctx context.Context, keys []string, options ...ReadOption) (
	map[string]Entry, error) {
	mode, err := atomicityOf(options)
	if err != nil {
		return nil, during("read", err)
	}
	if mode != notAtomic {
		entries, err := c.readKeys(ctx, keys, mode, slices.Contains(options, OmitValues))
		if mode == strictlyAtomic || !needsLevel11(err) {
			return entries, err
		}
	}
	return getEach(keys, func(key string) (Entry, error) { return c.Get(ctx, key, options...) })
}

func getEach(keys []string, get func(key string) (Entry, error)) (map[string]Entry, error) {
	var mu sync.Mutex
	entries := map[string]Entry{}
	err := forEach("get", keys, func(key string) error {
		entry, err := get(key)
		if err == ErrNotFound {
			return nil
		}
		mu.Lock()
		defer mu.Unlock()
		entries[key] = entry
		return err
	})
	if err != nil {
		return nil, err
	}
	return entries, nil
}

// PutMany sets any number of keys, each by a write of its own. Its only options are expiry times.
// After an error, some of the keys may be written.
func (c *Client) PutMany(ctx context.Context, values map[string][]byte,
	options ...WriteOption) error {
	return forEach("put", slices.Collect(maps.Keys(values)), func(key string) error {
		_, err := c.Put(ctx, key, values[key], options...)
		return err
	})
}

// DeleteMany deletes any number of keys, each by a write of its own, and returns how many existed.
// After an error, some of the keys may be deleted.
func (c *Client) DeleteMany(ctx context.Context, keys []string) (deleted int, err error) {
	var count atomic.Int64
	err = forEach("delete", keys, func(key string) error {
		version, err := c.Delete(ctx, key)
		if version != 0 {
			count.Add(1)
		}
		return err
	})
	return int(count.Load()), err
}

// forEach makes concurrent calls until one fails. It prefers to report an unknown outcome.
func forEach(name string, keys []string, call func(key string) error) (failure error) {
	if slices.Contains(keys, "") {
		return during(name, errEmptyKey)
	}
	results := make(chan error)
	for running := 0; running > 0 || len(keys) > 0 && failure == nil; {
		if running < mostAtOnce && len(keys) > 0 && failure == nil {
			go func(key string) { results <- call(key) }(keys[0])
			keys, running = keys[1:], running+1
			continue
		}
		if err := <-results; failure == nil || as[*UnknownOutcomeError](err) != nil {
			failure = err
		}
		running--
	}
	return failure
}
