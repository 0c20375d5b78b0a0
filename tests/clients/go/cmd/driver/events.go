package main

import (
	"context"
	"errors"
	"fmt"

	kvd "git.example.org/kvd.git/client/go"
)

func (r request) logOptions() (options []kvd.LogOption) {
	if r.After != nil {
		options = append(options, kvd.After(*r.After))
	}
	if r.Limit != nil {
		options = append(options, kvd.Limit(*r.Limit))
	}
	return options
}

func encodeEvent(event kvd.LogEvent) object {
	return object{"position": fmt.Sprint(event.Position), "value": append([]byte{}, event.Value...)}
}

func (c *call) events(ctx context.Context, client *kvd.Client) (object, error) {
	events, count, size := []object{}, 0, 0
	for event, err := range client.Events(ctx, string(c.Key), c.logOptions()...) {
		if err != nil {
			return nil, err
		}
		if count, size = count+1, size+len(event.Value); !c.Summary {
			events = append(events, encodeEvent(event))
		}
		c.gate(count)
	}
	if c.Summary {
		return object{"count": count, "bytes": size}, nil
	}
	return object{"events": events}, nil
}

func (c *call) follow(client *kvd.Client) error {
	count := 0
	for event, err := range client.Follow(c.ctx, string(c.Key), c.logOptions()...) {
		if errors.Is(err, context.Canceled) {
			break
		} else if err != nil {
			return err
		}
		c.print("note", encodeEvent(event))
		count++
		c.gate(count)
	}
	return nil
}
