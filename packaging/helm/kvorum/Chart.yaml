apiVersion: v2
name: kvorum
description: Kvorum, a replicated key/value store with service discovery
version: 0.8.0
appVersion: 0.8.0
