package kvd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"git.example.org/kvd.git/client/go/internal/pb"
)

// Test for these with [errors.Is]. A call that runs out of time or is cancelled fails with
// [context.DeadlineExceeded] or [context.Canceled], unless more is known.
var (
	// ErrNotFound says that the key is absent.
	ErrNotFound = errors.New("kvd: key not found")

	// ErrConditionFailed matches every [ConditionError] and [RangeError].
	ErrConditionFailed = errors.New("kvd: condition failed")

	// ErrInvalid says that an argument or an option is wrong. Nothing was sent.
	ErrInvalid = errors.New("kvd: invalid argument")

	// ErrClosed says that the client was closed.
	ErrClosed = errors.New("the client is closed; open a new one")

	// ErrUnreachable says that no node could be reached. Nothing was written.
	ErrUnreachable = errors.New("kvd: unreachable")

	// ErrHasParts matches the [RefusedError] for a large collection or string of the Redis port,
	// whose value this package cannot read. See [Options].AcceptParts.
	ErrHasParts = errors.New("kvd: the key has parts")

	// ErrLockHeld says that somebody else holds the lock.
	ErrLockHeld = errors.New("somebody else holds the lock")

	// ErrLockLost says that somebody else may hold the lock by now.
	ErrLockLost = errors.New("kvd: lock lost")
)

// A Reason says why a node refused a call. errors.md explains them all.
type Reason string

// The reasons that calls of this package can meet. Later releases may add others.
const (
	ReasonBadRequest       Reason = "BAD_REQUEST"
	ReasonBaseTooOld       Reason = "BASE_TOO_OLD"
	ReasonDataDamaged      Reason = "DATA_DAMAGED"
	ReasonDiskFull         Reason = "DISK_FULL"
	ReasonHistoryLost      Reason = "HISTORY_LOST"
	ReasonInternal         Reason = "INTERNAL"
	ReasonKeyTooLarge      Reason = "KEY_TOO_LARGE"
	ReasonNodeDraining     Reason = "NODE_DRAINING"
	ReasonNodeJoining      Reason = "NODE_JOINING"
	ReasonNodeTooOld       Reason = "NODE_TOO_OLD"
	ReasonNoMajority       Reason = "NO_MAJORITY"
	ReasonNotFound         Reason = "NOT_FOUND"
	ReasonNotOwner         Reason = "NOT_OWNER"
	ReasonOverloaded       Reason = "OVERLOADED"
	ReasonPermissionDenied Reason = "PERMISSION_DENIED"
	ReasonRequestIDReused  Reason = "REQUEST_ID_REUSED"
	ReasonStaleRequest     Reason = "STALE_REQUEST"
	ReasonUnauthenticated  Reason = "UNAUTHENTICATED"
	ReasonValueTooLarge    Reason = "VALUE_TOO_LARGE"
	ReasonWrongCluster     Reason = "WRONG_CLUSTER"
)

// A RefusedError says that a call was refused. Nothing was applied.
type RefusedError struct {
	Reason     Reason
	Message    string
	Metadata   map[string]string // Details such as "limit" and "partition".
	Endpoint   string            // The node that refused. Empty if nothing was sent.
	RetryAfter time.Duration     // The pause that the node asks for, or 0.
}

func (e *RefusedError) Error() string { return fmt.Sprintf("%s (%s)", e.Message, e.Reason) }

// Is lets [errors.Is] find [ErrHasParts].
func (e *RefusedError) Is(target error) bool {
	return target == ErrHasParts && e.Metadata["field"] == "accepts_parts"
}

// NextPosition returns the position at which the reader of an event log can go on after
// [ReasonHistoryLost]. To accept the loss, read again with After(position - 1). Other refusals have
// no such position.
func (e *RefusedError) NextPosition() (position uint64, exists bool) {
	position, err := strconv.ParseUint(e.Metadata["next_position"], 10, 64)
	return position, err == nil
}

// An UnknownOutcomeError says that a write may have been applied, or may still be applied. If the
// write timed out or was cancelled, the error also matches that of the context.
type UnknownOutcomeError struct {
	// RequestID repeats the write safely, see [WithRequestID]. It is empty if the cluster has
	// forgotten the write. Then only reading the key tells what happened. For an error of
	// [Client.Transact], call [Client.Settle] instead.
	RequestID string

	why    string
	cause  error               // Never a RefusedError, which means "not applied".
	commit *pb.TransactRequest // Only of a transaction function.
	advice string              // If not empty, it replaces the usual next step.
}

func (e *UnknownOutcomeError) Error() string {
	next := "read the key to find out"
	if e.advice != "" {
		next = e.advice
	} else if e.RequestID != "" && e.commit != nil {
		next = "pass this error to Client.Settle to settle it"
	} else if e.RequestID != "" {
		next = "repeat it with the request id " + e.RequestID
	}
	return e.why + "; the write may or may not be applied; " + next
}

func (e *UnknownOutcomeError) Unwrap() error { return e.cause }

// A ConditionError says that a condition of a write did not hold. Nothing was written.
type ConditionError struct {
	Key           string
	ActualVersion uint64 // 0: the key is absent.
}

func (e *ConditionError) Error() string {
	if e.ActualVersion == 0 {
		return fmt.Sprintf("kvd: not written: key %s is absent", quote(e.Key))
	}
	return fmt.Sprintf("kvd: not written: key %s has version %d", quote(e.Key), e.ActualVersion)
}

func (e *ConditionError) Unwrap() error { return ErrConditionFailed }

// A RangeError says that the range of a [CheckEmpty] has a key. Nothing was written.
type RangeError struct {
	Start string // Of the range.
}

func (e *RangeError) Error() string {
	return fmt.Sprintf("kvd: not written: the range from %s is not empty", quote(e.Start))
}

func (e *RangeError) Unwrap() error { return ErrConditionFailed }

// A kindError matches its kind without having the kind's text.
type kindError struct{ kind, text error }

func (e *kindError) Error() string   { return e.text.Error() }
func (e *kindError) Unwrap() []error { return []error{e.kind, e.text} }

func errorf(kind error, format string, arguments ...any) error {
	return &kindError{kind, fmt.Errorf(format, arguments...)}
}

func invalid(format string, arguments ...any) error {
	return errorf(ErrInvalid, format, arguments...)
}

// during names what was being done. It returns nil for nil.
func during(what string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("kvd: %s: %w", what, err)
}

// waitIsOver returns an error that matches both the end of a wait and its last obstacle.
func waitIsOver(end, obstacle error) error {
	return errorf(end, "%w; the wait is over (%v)", obstacle, end)
}

func quote(key string) string {
	const most = 64
	if len(key) > most {
		return fmt.Sprintf("%q...", key[:most])
	}
	return fmt.Sprintf("%q", key)
}

// as returns the error of the type E that err wraps, or nil.
func as[E error](err error) E {
	found, _ := errors.AsType[E](err)
	return found
}

func hasReason(err error, reasons ...Reason) bool {
	refusal := as[*RefusedError](err)
	return refusal != nil && slices.Contains(reasons, refusal.Reason)
}

// isOutage says whether the same call may succeed at another node, or later.
func isOutage(err error) bool {
	return errors.Is(err, ErrUnreachable) || errors.Is(err, context.DeadlineExceeded) ||
		cannotServe(err) || hasReason(err, ReasonOverloaded)
}

// cannotServe says whether later calls should avoid the node that has refused.
func cannotServe(err error) bool {
	return hasReason(err, ReasonNoMajority, ReasonNodeDraining, ReasonNodeJoining, ReasonNotOwner)
}
