package kvd

import (
	"cmp"
	"context"
	"log/slog"
	"time"
)

// An Attempt is one try of a call at one node, for [Options].OnAttempt. It has no keys or values.
type Attempt struct {
	// Operation is get, put, delete, increment, touch, append, batch, transact, read, scan,
	// snapshot, events or trim.
	Operation string

	Endpoint string // If no node could be reached, the first endpoint.
	Number   int    // From 1 in each call.
	Start    time.Time
	Duration time.Duration
	Err      error // Nil for any answer, even an absent key or a failed condition.
}

// sentAs has the operations that errors name by their purpose.
var sentAs = map[string]string{"lock": "put", renewal: "touch", "unlock": "delete",
	"transaction": "transact", "settle": "transact", "follow": "events"}

func (a *attempts) report(ctx context.Context, at node, began time.Time, err error) {
	if a.client.onAttempt == nil {
		return
	}
	defer func() {
		if cause := recover(); cause != nil {
			slog.WarnContext(ctx, "kvd: Options.OnAttempt has panicked", "cause", cause)
		}
	}()
	a.reported++
	attempt := Attempt{Operation: cmp.Or(sentAs[a.name], a.name), Endpoint: at.address,
		Number: a.reported, Start: began, Duration: time.Since(began), Err: err}
	if refusal := as[*RefusedError](err); refusal != nil { // Its message may quote a key.
		attempt.Err = &RefusedError{Reason: refusal.Reason, Message: "refused",
			Endpoint: refusal.Endpoint, RetryAfter: refusal.RetryAfter}
	}
	a.client.onAttempt(ctx, attempt)
}
