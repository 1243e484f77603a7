package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// work is a worker of ../stalled/stalled_test.py.
func work(client *clientv3.Client) {
	ttl, err := strconv.Atoi(os.Getenv("TTL"))
	must(err)
	session, err := concurrency.NewSession(client, concurrency.WithTTL(ttl))
	must(err)
	mutex := concurrency.NewMutex(session, "worker")
	must(mutex.Lock(context.Background()))
	events := client.Watch(context.Background(), "cycle", clientv3.WithRev(1))
	fmt.Println(mutex.Key())
	for {
		if err := writeAndSee(client, events); err != nil {
			fmt.Println(err)
		} else {
			fmt.Println("ok")
		}
		select {
		case <-session.Done():
			panic("the session has ended")
		case <-time.After(100 * time.Millisecond):
		}
	}
}

func writeAndSee(client *clientv3.Client, events clientv3.WatchChan) error {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	written, err := client.Put(ctx, "cycle", "")
	if err != nil {
		return err
	}
	for {
		select {
		case response, open := <-events:
			expect(open && response.Err() == nil, "the watch has ended: %v", response.Err())
			for _, event := range response.Events {
				if event.Kv.ModRevision >= written.Header.Revision {
					return nil
				}
			}
		case <-ctx.Done():
			return errors.New("the watch is silent")
		}
	}
}
