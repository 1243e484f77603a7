package main

import (
	"fmt"
	"log"
	"time"

	"github.com/hashicorp/consul/api/v2"
)

func equal(wanted string, values ...any) {
	if found := fmt.Sprintln(values...); found != wanted+"\n" {
		log.Panicf("wanted %s, found %s", wanted, found)
	}
}

// consul expects the key config/shop/greeting. It prints "waiting" when the test should change that key.
func consul(otherAddress string) {
	client, err := api.NewClient(api.DefaultConfig()) // reads CONSUL_HTTP_ADDR and CONSUL_HTTP_TOKEN
	must(err)
	other, err := api.NewClient(&api.Config{Address: otherAddress})
	must(err)
	query := &api.QueryOptions{}
	// await follows the service with blocking queries, each of which must return a new index.
	await := func(wanted string) []*api.ServiceEntry {
		log.Printf("waiting for the status %q", wanted)
		for {
			entries, meta, err := other.Health().Service("shop", "", false, query)
			must(err)
			equal("true true", meta.LastIndex > query.WaitIndex, meta.KnownLeader)
			query.WaitIndex = meta.LastIndex
			status := ""
			for _, entry := range entries {
				status += entry.Checks.AggregatedStatus()
			}
			if status == wanted {
				return entries
			}
		}
	}
	passing := func() int {
		entries, _, err := other.Health().Service("shop", "", true, nil)
		must(err)
		return len(entries)
	}

	await("")
	err = client.Agent().ServiceRegister(&api.AgentServiceRegistration{
		Name: "shop", ID: "shop-1", Port: 8080, Check: &api.AgentServiceCheck{TTL: "30s"}})
	must(err)
	service := await(api.HealthCritical)[0].Service
	equal("shop-1 8080 0", service.ID, service.Port, passing())
	err = client.Agent().UpdateTTL("service:shop-1", "", api.HealthPassing) // repeat every 10 s
	must(err)
	await(api.HealthPassing)
	equal("1", passing())
	must(other.Agent().WarnTTL("service:shop-1", "slow disk"))
	await(api.HealthWarning)
	checks, err := other.Agent().Checks()
	must(err)
	equal("slow disk 0", checks["service:shop-1"].Output, passing())
	must(other.Agent().PassTTL("service:shop-1", ""))
	await(api.HealthPassing)

	must(client.Agent().EnableServiceMaintenance("shop-1", "upgrade"))
	await(api.HealthMaint)
	equal("0", passing())
	must(other.Agent().DisableServiceMaintenance("shop-1"))
	await(api.HealthPassing)
	must(other.Agent().ServiceDeregister("shop-1"))
	await("")

	// Heartbeats through the other agent outlast the TTL without changing the service. Without them, it expires.
	must(client.Agent().ServiceRegister(&api.AgentServiceRegistration{Name: "shop", Port: 8081, Tags: []string{"blue"},
		Meta: map[string]string{"team": "a"}, Check: &api.AgentServiceCheck{CheckID: "beat", TTL: "4s", Status: api.HealthPassing}}))
	await(api.HealthPassing)
	for start := time.Now(); time.Since(start) < 5*time.Second; {
		must(other.Agent().UpdateTTL("beat", "", api.HealthPassing))
		_, meta, err := other.Health().Service("shop", "", false, &api.QueryOptions{WaitIndex: query.WaitIndex, WaitTime: 300 * time.Millisecond})
		must(err)
		equal("true true", meta.LastIndex == query.WaitIndex, meta.RequestTime >= 300*time.Millisecond)
	}
	instances, _, err := client.Catalog().Service("shop", "blue", nil)
	must(err)
	equal("127.0.0.1 8081 a", instances[0].Address, instances[0].ServicePort, instances[0].ServiceMeta["team"])
	services, _, err := client.Catalog().Services(nil)
	must(err)
	equal("[blue]", services["shop"])
	equal("TTL expired", await(api.HealthCritical)[0].Checks[0].Output)
	must(client.Agent().ServiceDeregister("shop"))
	await("")

	keys, _, err := client.KV().Keys("config/shop/", "/", nil)
	must(err)
	missing, _, err := client.KV().Get("config/shop/missing", nil)
	must(err)
	pair, meta, err := client.KV().Get("config/shop/greeting", nil)
	must(err)
	equal("[config/shop/greeting] <nil> hello", keys, missing, string(pair.Value))
	fmt.Println("waiting")
	pair, _, err = client.KV().Get("config/shop/greeting", &api.QueryOptions{WaitIndex: meta.LastIndex})
	must(err)
	equal("welcome", string(pair.Value))
}
