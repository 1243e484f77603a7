// grpc_server_*: what go-grpc-prometheus tells of etcd's calls, for its dashboards.
#pragma once

#include "http/server.h"
#include "metrics/registry.h"

// For all methods of `router`, which is complete. All three must outlive each other's use: `registry` asks at a scrape.
void add_call_metrics(metrics::Registry& registry, const http::Router& router, const http::Server& server);
