package main

import (
	"context"
	"fmt"
	"io"
	"os"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"golang.org/x/sys/unix"
)

// nanoseconds is the same clock for all processes of a machine.
func nanoseconds() int64 {
	var now unix.Timespec
	must(unix.ClockGettime(unix.CLOCK_MONOTONIC, &now))
	return now.Nano()
}

// token is the create revision of a holder's key.
func token(client *clientv3.Client, key string) int64 {
	found, err := client.Get(context.Background(), key)
	must(err)
	expect(len(found.Kvs) == 1, "%s: the key of a holder is gone", key)
	return found.Kvs[0].CreateRevision
}

func hold(client *clientv3.Client, kind, name, value string, count int) {
	ctx := context.Background()
	session, err := concurrency.NewSession(client, concurrency.WithTTL(10))
	must(err)
	for range count {
		var held string
		var release func(context.Context) error
		if kind == "lock" {
			mutex := concurrency.NewMutex(session, name)
			must(mutex.Lock(ctx))
			held, release = mutex.Key(), mutex.Unlock
		} else {
			election := concurrency.NewElection(session, name)
			must(election.Campaign(ctx, value))
			held, release = election.Key(), election.Resign
		}
		begin := nanoseconds()
		fence := token(client, held)
		fmt.Println(fence, begin, nanoseconds())
		must(release(ctx))
	}
	must(session.Close())
}

func observe(client *clientv3.Client, name string) {
	session, err := concurrency.NewSession(client)
	must(err)
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		defer cancel()
		_, err := io.Copy(io.Discard, os.Stdin)
		must(err)
	}()
	for leader := range concurrency.NewElection(session, name).Observe(ctx) {
		fmt.Println(leader.Kvs[0].CreateRevision, string(leader.Kvs[0].Value))
	}
	expect(ctx.Err() != nil, "%s: the observation ended early", name)
	must(session.Close())
}

func stamp(client *clientv3.Client) {
	begin := nanoseconds()
	fence := token(client, os.Getenv("ETCD_LOCK_KEY"))
	fmt.Println(fence, begin, nanoseconds())
}
