package kvd

import (
	"context"
	"slices"
	"sync"
	"time"

	"git.example.org/kvd.git/client/go/internal/pb"
)

const (
	mostHotKeys      = 1024
	hotFor           = 10 * time.Second
	reservationLasts = 300 * time.Millisecond
)

// hotKeys remembers the keys at which the transactions of a client have met other writers.
type hotKeys struct {
	mu    sync.Mutex
	until map[string]time.Time
}

func (h *hotKeys) add(keys []string, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, key := range keys {
		delete(h.until, key)
		for arbitrary := range h.until { // Losing a key that is still hot costs one conflict.
			if len(h.until) < mostHotKeys {
				break
			}
			delete(h.until, arbitrary)
		}
		h.until[key] = now.Add(hotFor)
	}
}

func (h *hotKeys) forget(keys []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, key := range keys {
		delete(h.until, key)
	}
}

func (h *hotKeys) hasAny(keys []string, now time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.ContainsFunc(keys, func(key string) bool { return now.Before(h.until[key]) })
}

// A reservation decides which reads of one call of Transact wait for a turn at their keys.
type reservation struct {
	client     *Client
	token      []byte   // The call's place in the queues, through all runs.
	expected   []string // What the last run has read, if the next one is to read that at once.
	takesTurns bool     // A conflict has shown that reads must reserve.
	isDenied   bool     // The client may not write one of the keys.

	// Of the current run.
	isHeld bool
	waited time.Duration
}

// expect prepares the run after a conflict, and says whether that will wait for its turn.
func (r *reservation) expect(keys []string) bool {
	if r.isDenied {
		return false
	}
	r.client.hot.add(keys, time.Now())
	r.expected, r.takesTurns = keys, true
	return true
}

// read reads keys, together with the expected ones if they fit. It returns all that it has read.
func (r *reservation) read(ctx context.Context, keys []string) (
	[]string, *pb.ReadResponse, error) {
	mustReserve := r.takesTurns || len(r.token) > 0 || r.client.hot.hasAny(keys, time.Now())
	all := distinct(keys, r.expected)
	r.expected = nil
	if len(all) > len(keys) && len(all) <= mostItems {
		response, err := r.readOnce(ctx, all, mustReserve)
		if !hasReason(err, ReasonBadRequest, ReasonValueTooLarge) {
			return all, response, err
		}
	}
	response, err := r.readOnce(ctx, keys, mustReserve)
	return keys, response, err
}

func (r *reservation) readOnce(ctx context.Context, keys []string, mustReserve bool) (
	*pb.ReadResponse, error) {
	if mustReserve && !r.isDenied {
		response, err := r.reserve(ctx, keys)
		if r.isDenied = hasReason(err, ReasonPermissionDenied); !r.isDenied {
			return response, err
		}
	}
	return r.client.read(ctx, keys, &pb.ReadRequest{})
}

func (r *reservation) reserve(ctx context.Context, keys []string) (*pb.ReadResponse, error) {
	began := time.Now()
	response, err := r.client.read(ctx, keys, &pb.ReadRequest{Reserve: true, Reservation: r.token})
	if response.GetContended() {
		r.client.hot.add(keys, time.Now())
	} else if !isOutage(err) {
		r.client.hot.forget(keys)
	}
	if err != nil {
		return nil, err
	}
	r.token, r.isHeld, r.waited = response.Reservation, true, r.waited+time.Since(began)
	return response, nil
}

// release ends the reservation of keys, if there is one, and returns their versions.
func (r *reservation) release(ctx context.Context, keys []string) (*pb.ReadResponse, error) {
	r.isHeld = false
	return r.client.read(ctx, keys, &pb.ReadRequest{OmitValues: true, Reservation: r.token})
}
