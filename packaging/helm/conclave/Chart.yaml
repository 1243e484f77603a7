apiVersion: v2
name: conclave
description: A coordination service compatible with etcd v3
type: application
version: 0.6.0
appVersion: 0.6.0
