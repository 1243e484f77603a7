package main

import (
	"errors"
	"time"

	"github.com/go-zookeeper/zk"
)

var anyone = zk.WorldACL(zk.PermAll)

type zooKeeperClient struct {
	*zk.Conn
	address string
}

func connectZooKeeper(address string) *zk.Conn {
	conn, _, err := zk.Connect([]string{address}, ttlSeconds*time.Second, zk.WithLogInfo(false))
	succeed(err)
	return conn
}

func openZooKeeper(address string) system {
	conn := connectZooKeeper(address)
	for _, path := range []string{"/locks", "/orders", "/services", "/services/orders"} {
		if _, err := conn.Create(path, nil, 0, anyone); !errors.Is(err, zk.ErrNodeExists) {
			succeed(err)
		}
	}
	return &zooKeeperClient{conn, address}
}

func (c *zooKeeperClient) countOrders() int64 {
	must(c.Sync("/orders"))
	_, stat, err := c.Exists("/orders")
	succeed(err)
	return int64(stat.NumChildren)
}

func (c *zooKeeperClient) newSession() session {
	conn := connectZooKeeper(c.address)
	return func(name string, isNew bool) (func(string), func()) {
		if isNew { // saves the failed write and two reads with which Lock would find that the parent is missing
			must(conn.Create("/"+name, nil, 0, anyone))
		}
		lock := zk.NewLock(conn, "/"+name, anyone)
		succeed(lock.Lock())
		return func(id string) { must(conn.Create("/orders/"+id, []byte(value), 0, anyone)) }, func() { succeed(lock.Unlock()) }
	}
}

func (c *zooKeeperClient) register(id string) func() {
	path := must(c.Create("/services/orders/"+id, []byte("127.0.0.1:8080"), zk.FlagEphemeral, anyone))
	return func() { succeed(c.Delete(path, -1)) }
}

func (c *zooKeeperClient) watch(report func(int)) {
	var known map[string][]byte
	for {
		ids, _, changed, err := c.ChildrenW("/services/orders")
		succeed(err)
		addresses := map[string][]byte{}
		for _, id := range ids {
			if addresses[id] = known[id]; addresses[id] == nil {
				addresses[id], _, err = c.Get("/services/orders/" + id)
				succeed(err)
			}
		}
		known = addresses
		report(len(addresses))
		succeed((<-changed).Err)
	}
}
