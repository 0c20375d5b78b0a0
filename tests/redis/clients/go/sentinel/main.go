// go-redis through Sentinel, for tests/redis/failover.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/redis/go-redis/v9"
)

func write(ctx context.Context, client *redis.Client, value string) (port string, err error) {
	if err := client.Set(ctx, "go-redis", value, 0).Err(); err != nil {
		return "", err
	}
	info := client.InfoMap(ctx, "server")
	return info.Item("Server", "tcp_port"), info.Err()
}

func main() {
	options := redis.FailoverOptions{MasterName: "kvd"}
	for _, port := range os.Args[1:] {
		options.SentinelAddrs = append(options.SentinelAddrs, "127.0.0.1:"+port)
	}
	client := redis.NewFailoverClient(&options)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		for {
			port, err := write(context.Background(), client, lines.Text())
			if err == nil {
				fmt.Println(port)
				break
			}
			log.Print(err)
			time.Sleep(50 * time.Millisecond)
		}
	}
}
