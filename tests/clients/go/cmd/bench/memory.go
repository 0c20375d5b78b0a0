//go:build bench

package main

import (
	"context"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	kvd "git.example.org/kvd.git/client/go"
)

// memory reports the resident size after each tenth of a scan or of a slow watch.
func memory(kind string, c *kvd.Client, prefix string, duration time.Duration) map[string]any {
	limited, cancel := context.WithTimeout(ctx, duration)
	defer cancel()
	var items int
	var sizes []float64
	sampledAt := time.Time{}
	goesOn := func(err error) bool {
		if limited.Err() != nil {
			return false
		}
		if items++; must(true, err) && time.Since(sampledAt) > 20*time.Millisecond {
			sizes, sampledAt = append(sizes, residentMiB()), time.Now()
		}
		return true
	}
	switch kind {
	case "scan":
		for _, err := range c.Scan(ctx, kvd.Range{Prefix: prefix}) {
			if !goesOn(err) {
				break
			}
		}
	case "watch":
		watchSlowly(limited, c, prefix, goesOn)
	default:
		log.Fatal("name scan or watch")
	}
	sizes = append(sizes, residentMiB())
	var tenths []float64
	for tenth := 1; tenth <= 10; tenth++ {
		tenths = append(tenths, sizes[(len(sizes)-1)*tenth/10])
	}
	return map[string]any{"items": items, "rss_mib": tenths}
}

func watchSlowly(limited context.Context, c *kvd.Client, prefix string, goesOn func(error) bool) {
	for update, err := range c.Watch(limited, kvd.WatchOptions{Prefix: prefix}) {
		if err != nil && !goesOn(err) {
			return
		}
		for range update.Events {
			if time.Sleep(time.Millisecond); !goesOn(nil) {
				return
			}
		}
	}
}

func residentMiB() float64 {
	pages := strings.Fields(string(must(os.ReadFile("/proc/self/statm"))))[1]
	return float64(must(strconv.Atoi(pages))*os.Getpagesize()) / (1 << 20)
}
