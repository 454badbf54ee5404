apiVersion: v2
name: kvactors
description: A coordination service that speaks the etcd v3 protocol, and also Consul's API and ZooKeeper's protocol.
type: application
version: 0.5.0
appVersion: "0.5.0"
kubeVersion: ">=1.25.0-0"
keywords: [etcd, consul, zookeeper]
