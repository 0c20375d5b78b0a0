// The driver of the conformance suite. tests/clients/README.md has its protocol.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"sync"

	kvd "git.example.org/kvd.git/client/go"
)

type object = map[string]any

// A call is a request that is being served.
type call struct {
	request
	ctx     context.Context
	cancel  context.CancelFunc
	proceed chan struct{}
}

// A table is a map for concurrent use. An absent key has the zero value.
type table[K comparable, V any] struct{ values sync.Map }

func (t *table[K, V]) set(key K, value V) { t.values.Store(key, value) }

func (t *table[K, V]) get(key K) V {
	found, _ := t.values.Load(key)
	value, _ := found.(V)
	return value
}

var (
	clients     table[string, *kvd.Client]
	mirrors     table[string, *kvd.Mirror]
	calls       table[int, *call]
	locks       table[int, *kvd.Lock]
	snapshots   table[int, *kvd.Snapshot]
	sessions    table[int, *kvd.Session]
	updateLogs  table[string, *updateLog]
	failures    table[int, error] // Of transfers.
	attemptLogs table[string, *attemptLog]
	printer     = log.New(os.Stdout, "", 0)
)

func main() {
	for input := json.NewDecoder(os.Stdin); ; {
		c := &call{proceed: make(chan struct{})}
		if err := input.Decode(&c.request); err == io.EOF {
			return
		} else if err != nil {
			log.Fatal("read a request: ", err)
		}
		c.ctx, c.cancel = context.WithCancel(context.Background())
		calls.set(c.ID, c)
		go func() {
			defer calls.values.Delete(c.ID)
			if result, err := c.serve(); err != nil {
				c.print("error", describe(err))
			} else {
				c.print("ok", result)
			}
		}()
	}
}

func (c *call) print(field string, value object) {
	line, err := json.Marshal(object{"id": c.ID, field: value})
	if err != nil {
		log.Fatal("write an answer: ", err)
	}
	printer.Printf("%s", line)
}

func describe(err error) object {
	described := object{"kind": "fault", "message": err.Error()}
	var unknown *kvd.UnknownOutcomeError
	var refused *kvd.RefusedError
	switch {
	case errors.As(err, &unknown):
		described["kind"] = "unknown"
		if unknown.RequestID != "" {
			described["request_id"] = unknown.RequestID
		}
	case errors.As(err, &refused):
		described["kind"], described["reason"] = "refused", refused.Reason
		if position, exists := refused.NextPosition(); exists {
			described["next_position"] = fmt.Sprint(position)
		}
	case errors.Is(err, kvd.ErrLockLost):
		described["kind"] = "lock_lost"
	case errors.Is(err, errWrongTotal):
		described["kind"] = "function"
	case errors.Is(err, kvd.ErrInvalid), errors.Is(err, kvd.ErrClosed):
		described["kind"] = "bad_input"
	case errors.Is(err, kvd.ErrUnreachable):
		described["kind"] = "unreachable"
	case errors.Is(err, context.DeadlineExceeded):
		described["kind"] = "timed_out"
	case errors.Is(err, context.Canceled):
		described["kind"] = "cancelled"
	}
	return described
}
