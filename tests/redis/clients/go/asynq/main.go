// asynq. tests/redis/job_queues.py has the protocol.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/hibiken/asynq"
)

type job struct {
	Number, Delay int
	Fails         bool
	Text          string
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func parse(payload []byte) (parsed job) {
	must(json.Unmarshal(payload, &parsed))
	return parsed
}

func note(outcome string, of job) {
	ledger, err := os.OpenFile(os.Getenv("LEDGER"), os.O_WRONLY|os.O_APPEND, 0)
	must(err)
	_, err = fmt.Fprintln(ledger, outcome, of.Number, of.Text)
	must(errors.Join(err, ledger.Close()))
}

func perform(ctx context.Context, task *asynq.Task) error {
	given := parse(task.Payload())
	if retries, _ := asynq.GetRetryCount(ctx); given.Fails && retries == 0 {
		note("failed", given)
		return errors.New("the first attempt fails")
	}
	note("done", given)
	return nil
}

func produce(client *asynq.Client) {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		delay := asynq.ProcessIn(time.Duration(parse(lines.Bytes()).Delay) * time.Second)
		if _, err := client.Enqueue(asynq.NewTask("job", lines.Bytes()), delay); err != nil {
			log.Print(err)
			fmt.Println("unknown")
		} else {
			fmt.Println("accepted")
		}
	}
}

func main() {
	nodes := asynq.RedisFailoverClientOpt{MasterName: "kvd"}
	for _, port := range strings.Fields(os.Getenv("PORTS")) {
		nodes.SentinelAddrs = append(nodes.SentinelAddrs, "127.0.0.1:"+port)
	}
	if os.Args[1] == "produce" {
		produce(asynq.NewClient(nodes))
		return
	}
	must(asynq.NewServer(nodes, asynq.Config{
		Concurrency:              4,
		DelayedTaskCheckInterval: time.Second,
		RetryDelayFunc:           func(int, error, *asynq.Task) time.Duration { return time.Second },
	}).Run(asynq.HandlerFunc(perform)))
}
