package main

import (
	"context"
	"log"
	"strconv"
	"strings"

	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.etcd.io/etcd/client/v3/naming/endpoints"
)

var ctx = context.Background()

type etcdClient struct {
	*etcd.Client
	session  *concurrency.Session
	services endpoints.Manager
}

func openEtcd(urls string) system {
	client := must(etcd.New(etcd.Config{Endpoints: strings.Split(urls, ",")}))
	return &etcdClient{client, openLease(client), must(endpoints.NewManager(client, "services/orders"))}
}

func openLease(client *etcd.Client) *concurrency.Session {
	return must(concurrency.NewSession(client, concurrency.WithTTL(ttlSeconds)))
}

func (c *etcdClient) count(prefix string) int64 {
	return must(c.Get(ctx, prefix, etcd.WithPrefix(), etcd.WithCountOnly())).Count
}

func (c *etcdClient) countOrders() int64 { return c.count("orders/") }

func (c *etcdClient) commit(mutex *concurrency.Mutex, ops ...etcd.Op) {
	check(must(c.Txn(ctx).If(mutex.IsOwner()).Then(ops...).Commit()).Succeeded, "the lock was lost")
}

func (c *etcdClient) newSession() session {
	lease := openLease(c.Client)
	return func(name string, _ bool) (func(string), func()) {
		mutex := concurrency.NewMutex(lease, name)
		succeed(mutex.Lock(ctx))
		return func(id string) { c.commit(mutex, etcd.OpPut("orders/"+id, value)) }, func() { succeed(mutex.Unlock(ctx)) }
	}
}

func (c *etcdClient) register(id string) func() {
	key := "services/orders/" + id
	succeed(c.services.AddEndpoint(ctx, key, endpoints.Endpoint{Addr: "127.0.0.1:8080"}, etcd.WithLease(c.session.Lease())))
	return func() { succeed(c.services.DeleteEndpoint(ctx, key)) }
}

func (c *etcdClient) watch(report func(int)) {
	addresses := map[string]string{}
	for updates := range must(c.services.NewWatchChannel(ctx)) {
		for _, update := range updates {
			if update.Op == endpoints.Add {
				addresses[update.Key] = update.Endpoint.Addr
			} else {
				delete(addresses, update.Key)
			}
		}
		report(len(addresses))
	}
	log.Fatal("the watch ended")
}

func (c *etcdClient) fused(r run) {
	count := r.measureRate(func(_ int, id string) {
		mutex := concurrency.NewMutex(c.session, "locks/"+id)
		succeed(mutex.Lock(ctx))
		c.commit(mutex, etcd.OpPut("orders/"+id, value), etcd.OpDelete(mutex.Key()))
	})
	check(c.countOrders() == count, "wrong number of orders stored")
	check(c.count("locks/") == 0, "a lock was not released")
}

func (c *etcdClient) keys(r run) {
	for i := 0; i == 0 || r.workload == "list" && i < listedKeys; i++ {
		must(c.Put(ctx, "keys/"+strconv.Itoa(i), value))
	}
	count := r.measureRate(func(_ int, id string) {
		switch r.workload {
		case "put":
			must(c.Put(ctx, "orders/"+id, value))
		case "get":
			check(string(must(c.Get(ctx, "keys/0")).Kvs[0].Value) == value, "get returned a wrong value")
		case "list":
			kvs := must(c.Get(ctx, "keys/", etcd.WithPrefix())).Kvs
			check(len(kvs) == listedKeys && string(kvs[listedKeys-1].Value) == value, "list returned wrong keys")
		}
	})
	check(r.workload != "put" || c.countOrders() == count, "wrong number of orders stored")
}
