apiVersion: v2
name: kvd
description: A cluster of kvd, a distributed key-value store, with its backups
version: 2.0.0
kubeVersion: ">=1.27.0-0"
