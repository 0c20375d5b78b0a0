// Clients get, put, compare-and-set, increment and delete a few keys, while each node in turn is
// killed and frozen. Porcupine then looks for an order that explains what they saw.

package tests

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	kvd "git.example.org/kvd.git/client/go"
)

const (
	callers  = 6
	keys     = 8
	patience = 60 * time.Second
)

// A step is a call and its result. Values are positive numbers, and 0 stands for an absent key.
type step struct {
	kind, key       string
	value, expected int64 // What is written, and the condition of a swap.
	seen            int64 // The value of a get, or the sum of an increment.
	written         bool
	isUnknown       bool
}

// next is the model of one key. A write of unknown outcome has no end, so it can be ordered last.
func next(old int64, s step) (fits bool, _ int64) {
	switch s.kind {
	case "get":
		return s.seen == old, old
	case "put":
		return true, s.value
	case "increment":
		return s.isUnknown || s.seen == old+1, old + 1
	case "delete":
		return s.isUnknown || s.written == (old != 0), 0
	}
	if old != s.expected {
		return s.isUnknown || !s.written, old
	}
	return s.isUnknown || s.written, s.value
}

var model = porcupine.Model{
	Init: func() any { return int64(0) },
	Step: func(state, input, _ any) (bool, any) { return next(state.(int64), input.(step)) },
	Partition: func(history []porcupine.Operation) [][]porcupine.Operation {
		byKey := map[string][]porcupine.Operation{}
		for _, operation := range history {
			key := operation.Input.(step).key
			byKey[key] = append(byKey[key], operation)
		}
		return slices.Collect(maps.Values(byKey))
	},
}

func (s *step) run(ctx context.Context, c *kvd.Client) (err error) {
	var version uint64
	switch value := fmt.Append(nil, s.value); s.kind {
	case "get":
		var entry kvd.Entry
		entry, err = c.Get(ctx, s.key)
		s.seen, _ = strconv.ParseInt(string(entry.Value), 10, 64)
	case "put":
		version, err = c.Put(ctx, s.key, value)
	case "increment":
		s.seen, err = c.Increment(ctx, s.key, 1)
	case "delete":
		version, err = c.Delete(ctx, s.key)
	case "swap":
		condition := kvd.IfValue(fmt.Append(nil, s.expected))
		if s.expected == 0 {
			condition = kvd.IfAbsent()
		}
		version, err = c.Put(ctx, s.key, value, condition)
	}
	s.written, s.isUnknown = version != 0, errors.As(err, new(*kvd.UnknownOutcomeError))
	if errors.Is(err, kvd.ErrNotFound) || errors.Is(err, kvd.ErrConditionFailed) {
		return nil
	}
	return err
}

type recorder struct {
	began    time.Time
	answered [callers]atomic.Int64
	mu       sync.Mutex
	history  []porcupine.Operation
}

// call leaves out what has failed for certain, so a write that was applied after all is noticed.
func (r *recorder) call(ctx context.Context, caller int, c *kvd.Client) {
	kinds := []string{"get", "get", "increment", "increment", "increment", "put", "swap", "delete"}
	timeouts := []time.Duration{100 * time.Millisecond, patience, patience, patience}
	lastSeen := map[string]int64{}
	for ctx.Err() == nil {
		key := fmt.Sprint(rand.N(keys))
		s := step{kind: kinds[rand.N(len(kinds))], key: key, value: 1 + rand.Int64N(1<<40),
			expected: lastSeen[key]}
		limited, cancel := context.WithTimeout(ctx, timeouts[rand.N(len(timeouts))])
		called := time.Since(r.began)
		err := s.run(limited, c)
		returned := time.Since(r.began)
		cancel()
		if err == nil {
			r.answered[caller].Add(1)
			lastSeen[key] = s.seen
		} else if returned = math.MaxInt64; !s.isUnknown {
			continue
		}
		r.mu.Lock()
		r.history = append(r.history, porcupine.Operation{
			ClientId: caller, Input: s, Call: int64(called), Return: int64(returned)})
		r.mu.Unlock()
	}
}

// awaitProgress returns when each caller has got further answers.
func (r *recorder) awaitProgress(t *testing.T) {
	for caller := range r.answered {
		goal, began := r.answered[caller].Load()+20, time.Now()
		for ; r.answered[caller].Load() < goal; time.Sleep(5 * time.Millisecond) {
			if time.Since(began) > patience {
				t.Fatalf("caller %d gets no answers", caller)
			}
		}
	}
}

func record(t *testing.T) []porcupine.Operation {
	cluster, r := startCluster(t), &recorder{began: time.Now()}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	var running sync.WaitGroup
	var client *kvd.Client
	for caller := range callers {
		if caller%2 == 0 { // Two callers share a client, and each client begins at another node.
			client = must(kvd.Open(ctx, kvd.Options{Endpoints: slices.Concat(
				cluster.endpoints[caller/2:], cluster.endpoints[:caller/2])}))
			defer client.Close()
		}
		running.Add(1)
		go func(client *kvd.Client) { defer running.Done(); r.call(ctx, caller, client) }(client)
	}
	r.awaitProgress(t)
	for node := range cluster.nodes {
		cluster.signal(node, syscall.SIGSTOP)
		r.awaitProgress(t)
		cluster.signal(node, syscall.SIGCONT)
		r.awaitProgress(t)
		cluster.kill(node)
		r.awaitProgress(t)
		cluster.start(node)
	}
	stop()
	running.Wait()
	return r.history
}

func TestAHistoryUnderKillsAndFreezesIsLinearizable(t *testing.T) {
	history := record(t)
	t.Log(len(history), "operations")
	result := porcupine.CheckOperationsTimeout(model, history, patience)
	if result != porcupine.Ok {
		t.Fatalf("Porcupine says %s about this history: %+v", result, history)
	}
}

func TestTheModelRefusesAnIncrementThatCountsTwice(t *testing.T) {
	history := []porcupine.Operation{
		{Input: step{kind: "increment", isUnknown: true}, Call: 0, Return: math.MaxInt64},
		{Input: step{kind: "get", seen: 2}, Call: 1, Return: 2},
	}
	if porcupine.CheckOperations(model, history) {
		t.Error("the history was accepted")
	}
}
