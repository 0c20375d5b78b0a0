package main

import (
	"context"
	"sync"

	kvd "git.example.org/kvd.git/client/go"
)

// An attemptLog has all attempts of a client.
type attemptLog struct {
	mu       sync.Mutex
	attempts []object
}

func (l *attemptLog) add(_ context.Context, attempt kvd.Attempt) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.attempts = append(l.attempts, object{"operation": attempt.Operation,
		"endpoint": attempt.Endpoint, "number": attempt.Number, "failed": attempt.Err != nil})
}

func (l *attemptLog) all() []object {
	l.mu.Lock()
	defer l.mu.Unlock()
	return append([]object{}, l.attempts...)
}
