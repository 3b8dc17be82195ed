apiVersion: v2
name: synod
description: A cluster of Synod, as a key-value store with etcd's v3 API or as a replicated SQLite database
type: application
version: 0.10.0
appVersion: 0.10.0
kubeVersion: ">=1.27.0-0"
