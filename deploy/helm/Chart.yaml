apiVersion: v2
name: event2ledger
description: Records a cluster's containers on a ledger that several organisations share
version: 0.2.0
appVersion: 0.2.0
kubeVersion: ">=1.29.0-0"
