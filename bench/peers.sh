#!/bin/sh
# Installs etcd, etcdctl, etcdutl and etcd's benchmark tool from their published Go modules, for compare.py.
# With --consul, also installs conda-forge's Consul, for orders/run.py and gateway.py; that needs micromamba.
set -eu
consul=
if [ "${1:-}" = --consul ]; then
  consul=1.7.3
  shift
fi
mkdir -p "${1:?usage: peers.sh [--consul] DIRECTORY [ETCD_VERSION]}"
directory=$(realpath "$1")
version=${2:-v3.7.5}
etcd=go.etcd.io/etcd

# `go install PACKAGE@VERSION` rejects etcd's modules because they have replace directives, so use a temporary module.
module=$(mktemp -d)
trap 'rm -rf "$module"' EXIT
cd "$module"
go mod init peers
for name in server/v3 etcdctl/v3 etcdutl/v3 v3; do
  go mod edit -require "$etcd/$name@$version"
done
for program in etcd:server/v3 etcdctl:etcdctl/v3 etcdutl:etcdutl/v3 benchmark:v3/tools/benchmark; do
  go build -mod=mod -o "$directory/${program%%:*}" "$etcd/${program#*:}"
done
"$directory/etcd" --version

if [ -n "$consul" ]; then
  micromamba create -qy -r "$module/conda" -p "$module/consul" --override-channels -c conda-forge "consul=$consul"
  install "$module/consul/bin/consul" "$directory"
  "$directory/consul" version
fi
