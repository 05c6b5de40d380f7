apiVersion: v2
name: kvorum
description: Kvorum, a replicated key/value store with service discovery
version: 0.10.0
appVersion: 0.10.0
