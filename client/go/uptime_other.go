//go:build !linux

package kvd

import (
	"sync"
	"time"
)

var clock = struct {
	sync.Mutex
	readAt  time.Time
	elapsed time.Duration
}{readAt: time.Now()}

// uptime reads a clock that also runs while the machine is suspended. Go's monotonic clock may stop
// then, so the wall clock counts whenever it has gone further.
func uptime() time.Duration {
	clock.Lock()
	defer clock.Unlock()
	now := time.Now()
	clock.elapsed += max(now.Sub(clock.readAt), now.Round(0).Sub(clock.readAt))
	clock.readAt = now
	return clock.elapsed
}
