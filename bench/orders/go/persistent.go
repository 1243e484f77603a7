package main

import (
	"context"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// repeat calls attempt with the SDK's default timeout until it succeeds, as an application would.
func repeat(attempt func(context.Context) error) {
	for {
		limited, cancel := context.WithTimeout(ctx, 5*time.Second)
		err := attempt(limited)
		cancel()
		if err == nil {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// persistentOrders runs the workload "order" or "hot" despite errors and lost sessions. slow_disk.py counts the orders.
func (c *etcdClient) persistentOrders(r run) {
	leases := make([]*concurrency.Session, r.threads)
	for thread := range leases {
		leases[thread] = openLease(c.Client)
	}
	r.measureRate(func(thread int, id string) {
		name := id
		if r.workload == "hot" {
			name = "hot"
		}
		var mutex *concurrency.Mutex
		repeat(func(limited context.Context) error {
			select {
			case <-leases[thread].Done():
				lease, err := c.Grant(limited, ttlSeconds)
				if err != nil {
					return err
				}
				leases[thread] = must(concurrency.NewSession(c.Client, concurrency.WithLease(lease.ID)))
			default:
			}
			mutex = concurrency.NewMutex(leases[thread], "locks/"+name)
			return mutex.Lock(limited)
		})
		repeat(func(limited context.Context) error {
			_, err := c.Txn(limited).If(mutex.IsOwner()).Then(etcd.OpPut("orders/"+id, value)).Commit()
			return err
		})
		repeat(mutex.Unlock)
	})
}
