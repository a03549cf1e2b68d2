apiVersion: v2
name: ccf-operator
description: Runs CCF networks on Kubernetes and recovers them after a majority of their nodes is lost.
type: application
version: 0.12.0
appVersion: 0.12.0
kubeVersion: ">=1.29.0-0"
keywords: [ccf, confidential-computing, ledger, operator]
