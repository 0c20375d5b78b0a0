package main

import kvd "git.example.org/kvd.git/client/go"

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
