package kvd

import (
	"context"
	"time"
)

const askForMembersEvery = 2 * time.Second

// keepLearning asks for the members through this pool until stop is called. tests/clients/rules.md
// has the rule, under "Endpoints".
func (p *pool) keepLearning() (stop func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.learners++; !p.isLearning {
		p.isLearning = true
		go func() {
			for p.awaitNextQuestion() {
				p.askForMembers()
			}
		}()
	}
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.learners--
	}
}

// awaitNextQuestion returns false if nobody needs the answer any more.
func (p *pool) awaitNextQuestion() bool {
	select {
	case <-time.After(askForMembersEvery):
	case <-p.life.Done():
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.isLearning = p.learners > 0 && p.life.Err() == nil
	return p.isLearning
}

// askForMembers does not hold a failure against the connection, which the calls on it judge.
func (p *pool) askForMembers() {
	if c, err := p.connect(p.life, time.Now().Add(century), nil); err == nil {
		ctx, cancel := context.WithTimeout(p.life, askForMembersEvery)
		defer cancel()
		c.learnMembers(ctx, p.nodes)
	}
}
