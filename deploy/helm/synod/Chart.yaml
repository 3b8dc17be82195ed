apiVersion: v2
name: synod
description: A cluster of Synod, a durable key-value store with etcd's v3 API
type: application
version: 0.7.0
appVersion: 0.7.0
kubeVersion: ">=1.27.0-0"
