//go:build bench

package main

import (
	"fmt"
	"log"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// A locker is one caller's way to take a lock.
type locker func(key string) (unlock func() error)

// lockClients open a client, and return a function that makes its lockers.
var lockClients = map[string]func(endpoints string) func() locker{
	"kvd": kvdLockers, "etcd": etcdLockers}

func kvdLockers(endpoints string) func() locker {
	client := open(endpoints)
	return func() locker {
		return func(key string) func() error {
			lock := must(client.Lock(ctx, key))
			return func() error { return lock.Unlock(ctx) }
		}
	}
}

// Each caller needs a session, because the mutexes of one session do not exclude each other.
func etcdLockers(endpoints string) func() locker {
	client := must(etcd.New(etcd.Config{Endpoints: strings.Split(endpoints, ",")}))
	return func() locker {
		session := must(concurrency.NewSession(client))
		return func(key string) func() error {
			mutex := concurrency.NewMutex(session, key)
			must(true, mutex.Lock(ctx))
			return func() error { return mutex.Unlock(ctx) }
		}
	}
}

func newLockers(store, endpoints string, callers int, shareClient bool) (lockers []locker) {
	var newLocker func() locker
	for caller := range callers {
		if caller == 0 || !shareClient {
			newLocker = lockClients[store](endpoints)
		}
		lockers = append(lockers, newLocker())
	}
	return lockers
}

// warmUp lets the callers connect and line up before anything is counted.
const warmUp = 500 * time.Millisecond

// handOvers counts how often one lock passes to another caller. A caller that gets the lock twice
// in a row has two turns, but that is no hand-over.
func handOvers(lockers []locker, duration time.Duration) map[string]any {
	key := fmt.Sprintf("locks/%x", rand.Uint64())
	var resource resource
	var count atomic.Int64
	var running sync.WaitGroup
	turns, began := make([]int, len(lockers)), time.Now().Add(warmUp)
	for caller, lock := range lockers {
		running.Go(func() {
			for time.Since(began) < duration {
				unlock := lock(key)
				isHandOver := resource.use(caller)
				if at := time.Since(began); at >= 0 && at < duration {
					if turns[caller]++; isHandOver {
						count.Add(1)
					}
				}
				must(true, unlock())
			}
		})
	}
	running.Wait()
	return map[string]any{"operations": count.Load(), "seconds": duration.Seconds(),
		"fewest_turns": slices.Min(turns), "most_turns": slices.Max(turns)}
}

// A resource ends the program if two callers use it at once.
type resource struct{ users, lastUser atomic.Int64 }

func (r *resource) use(caller int) (isHandOver bool) {
	if r.users.Add(1) != 1 {
		log.Fatal("two callers hold the lock at once")
	}
	defer r.users.Add(-1)
	runtime.Gosched()
	return r.lastUser.Swap(int64(caller)) != int64(caller)
}
