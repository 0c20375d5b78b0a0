package kvd

import (
	"context"
	"fmt"
	"strings"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// translate turns a status from the node at endpoint into an error of this package. The result is a
// RefusedError only if the attempt has certainly applied nothing.
func translate(s *status.Status, endpoint string) error {
	refusal := &RefusedError{Message: s.Message(), Endpoint: endpoint}
	for _, detail := range s.Details() {
		switch detail := detail.(type) {
		case *errdetails.ErrorInfo:
			if detail.Domain == "kvd" {
				refusal.Reason, refusal.Metadata = Reason(detail.Reason), detail.Metadata
			}
		case *errdetails.RetryInfo:
			refusal.RetryAfter = min(max(detail.RetryDelay.AsDuration(), 0), time.Hour)
		}
	}
	switch {
	case refusal.Reason == "OUTCOME_UNKNOWN":
		return errorf(context.DeadlineExceeded, "%s", s.Message())
	case s.Code() == codes.Unimplemented, isUnknownToNode(refusal):
		refusal.Reason = ReasonNodeTooOld
		refusal.Message = endpoint + " runs a release that does not know this operation or its " +
			"options, and nothing was written; upgrade kvd on every node"
	case refusal.Reason != "":
	case s.Code() == codes.Unauthenticated:
		refusal.Reason, refusal.Message = ReasonUnauthenticated, "not authenticated: "+s.Message()
	case s.Code() == codes.PermissionDenied:
		refusal.Reason, refusal.Message = ReasonPermissionDenied, "permission denied: "+s.Message()
	case s.Code() == codes.DeadlineExceeded:
		return silence(endpoint)
	case wasShed(s):
		return errorf(errShed, "%s is short of memory and cancelled the call; send less at once",
			endpoint)
	default:
		return brokeOff(endpoint, s.Message())
	}
	return refusal
}

// isUnknownToNode recognizes how a node refuses an operation or an option of a later release.
func isUnknownToNode(refusal *RefusedError) bool {
	_, marked := refusal.Metadata["unknown_to_node"]
	return refusal.Reason == ReasonBadRequest && marked
}

// errShed is the kind of error of a call that the node's gRPC has cancelled to free memory.
var errShed = fmt.Errorf("shed: %w", ErrUnreachable)

// wasShed is for a status without a reason. gRPC has the same code for a message that is too large.
func wasShed(s *status.Status) bool {
	return s.Code() == codes.ResourceExhausted && !strings.Contains(s.Message(), "larger than max")
}

// errNotSent is the kind of error of a write that has only waited in a sendWindow.
var errNotSent = fmt.Errorf("not sent: %w", context.DeadlineExceeded)

func notSent(endpoint string) error {
	return errorf(errNotSent, "not sent, because earlier writes to %s took all the time; "+
		"send less at once, or raise the timeout", endpoint)
}

// errSilent is the kind of error of a node that did not answer in time.
var errSilent = fmt.Errorf("silent: %w", context.DeadlineExceeded)

func silence(endpoint string) error {
	return errorf(errSilent, "no answer from %s", endpoint)
}

func brokeOff(endpoint, why string) error {
	return errorf(ErrUnreachable, "%s broke off without an answer (%s)", endpoint, why)
}
