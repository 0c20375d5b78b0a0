package main

import (
	"context"
	"fmt"

	kvd "git.example.org/kvd.git/client/go"
)

func (c *call) sessionPut(ctx context.Context) (object, error) {
	session, key := sessions.get(c.Target), string(c.Key)
	if c.IfExists == nil {
		return object{"written": true}, session.Put(ctx, key, c.Value)
	}
	if *c.IfExists {
		return nil, fmt.Errorf("%w: a session has no put with if_exists true", kvd.ErrInvalid)
	}
	claimed, err := session.Claim(ctx, key, c.Value)
	return object{"written": claimed}, err
}

func (c *call) session(client *kvd.Client) error {
	note := func(what string) func(string) {
		return func(key string) { c.print("note", object{what: []byte(key)}) }
	}
	session, err := client.Session(milliseconds(*c.TTLMs),
		kvd.SessionOptions{OnDropped: note("dropped"), OnRestored: note("restored")})
	if err != nil {
		return err
	}
	sessions.set(c.ID, session)
	c.print("note", object{"open": true})
	<-c.ctx.Done()
	return session.Close()
}
