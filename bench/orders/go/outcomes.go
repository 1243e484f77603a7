package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
	recipe "go.etcd.io/etcd/client/v3/experimental/recipes"
)

const callTimeout = 5 * time.Second // the SDK's default; the queue recipe takes none

// An error of this client does not say whether the write was applied.
func report(kind, id string, err error) {
	if err != nil {
		fmt.Println(kind, id, "unknown")
	} else {
		fmt.Println(kind, id, "ok")
	}
}

// outcomes is the client of outcomes.py. It mirrors ../outcomes.cc.
func outcomes(urls string) {
	client := must(etcd.New(etcd.Config{Endpoints: strings.Split(urls, ",")}))
	queue := recipe.NewQueue(client, "queue")
	var stop atomic.Bool
	var writers sync.WaitGroup
	repeat := func(write func(call context.Context, id string)) {
		writers.Go(func() {
			for id := 0; !stop.Load(); id++ {
				call, cancel := context.WithTimeout(ctx, callTimeout)
				write(call, strconv.Itoa(id))
				cancel()
				time.Sleep(5 * time.Millisecond)
			}
		})
	}
	repeat(func(call context.Context, id string) {
		_, err := client.Put(call, "put/"+id, "")
		report("put", id, err)
	})
	repeat(func(call context.Context, id string) {
		key := "swap/" + id
		done, err := client.Txn(call).If(etcd.Compare(etcd.Version(key), "=", 0)).Then(etcd.OpPut(key, "")).Commit()
		if err == nil && !done.Succeeded {
			fmt.Println("swap", id, "failed")
		} else {
			report("swap", id, err)
		}
	})
	repeat(func(_ context.Context, id string) {
		err := queue.Enqueue(id)
		report("push", id, err)
		if err != nil {
			return
		}
		item, err := queue.Dequeue()
		if err != nil {
			item = "-"
		}
		report("pop", item, err)
	})
	must(io.Copy(io.Discard, os.Stdin))
	stop.Store(true)
	writers.Wait()
}
