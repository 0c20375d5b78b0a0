package kvd

import (
	"context"
	"regexp"
)

// LockHolder returns the name that the holder of a lock has given with the option [LockHolder]. It
// fails with [ErrNotFound] if the lock is free.
func (c *Client) LockHolder(ctx context.Context, key string) (name string, _ error) {
	entry, err := c.Get(ctx, key)
	return holderOf(entry.Value), err
}

// LockHolder is like [Client.LockHolder], for a lock whose key is in the mirror's prefix.
func (m *Mirror) LockHolder(key string) (name string, isHeld bool) {
	entry, isHeld := m.Get(key)
	return holderOf(entry.Value), isHeld
}

const lockSuffixBytes = 17

var lockSuffix = regexp.MustCompile(`^ [0-9a-f]{16}$`)

// holderOf removes the random number from a lock's value. It returns any other value whole.
func holderOf(value []byte) string {
	if end := len(value) - lockSuffixBytes; end >= 0 && lockSuffix.Match(value[end:]) {
		return string(value[:end])
	}
	return string(value)
}
