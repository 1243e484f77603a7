package main

import (
	"fmt"
	"net/http"

	consul "github.com/hashicorp/consul/api/v2"
)

type consulClient struct{ *consul.Client }

func openConsul(address string) system {
	// The default transport keeps too few idle connections for many threads.
	transport := &http.Transport{MaxIdleConnsPerHost: 1024}
	return consulClient{must(consul.NewClient(&consul.Config{Address: address, Transport: transport}))}
}

func (c consulClient) countOrders() int64 {
	keys, _, err := c.KV().Keys("orders/", "", nil)
	succeed(err)
	return int64(len(keys))
}

func (c consulClient) newSession() session {
	ttl := fmt.Sprint(ttlSeconds, "s")
	sessionID, _, err := c.Session().Create(&consul.SessionEntry{TTL: ttl}, nil)
	succeed(err)
	go func() { succeed(c.Session().RenewPeriodic(ttl, sessionID, nil, nil)) }()
	return func(name string, _ bool) (func(string), func()) {
		lock := must(c.LockOpts(&consul.LockOptions{Key: name, Session: sessionID}))
		must(lock.Lock(nil))
		storeOrder := func(id string) {
			ok, _, _, err := c.KV().Txn(consul.KVTxnOps{
				{Verb: consul.KVCheckSession, Key: name, Session: sessionID},
				{Verb: consul.KVSet, Key: "orders/" + id, Value: []byte(value)}}, nil)
			succeed(err)
			check(ok, "the lock was lost")
		}
		return storeOrder, func() { succeed(lock.Unlock()) }
	}
}

func (c consulClient) register(id string) func() {
	// Nothing renews the check, so its TTL outlasts the run.
	succeed(c.Agent().ServiceRegister(&consul.AgentServiceRegistration{ID: id, Name: "orders", Address: "127.0.0.1",
		Port: 8080, Check: &consul.AgentServiceCheck{TTL: "1h", Status: consul.HealthPassing}}))
	return func() { succeed(c.Agent().ServiceDeregister(id)) }
}

func (c consulClient) watch(report func(int)) {
	var options consul.QueryOptions
	for {
		instances, meta, err := c.Health().Service("orders", "", true, &options)
		succeed(err)
		report(len(instances))
		options.WaitIndex = meta.LastIndex
	}
}
