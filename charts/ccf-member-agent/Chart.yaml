apiVersion: v2
name: ccf-member-agent
description: Checks a recovered CCF service for one member, and then votes to open it and submits the member's recovery share.
type: application
version: 0.12.0
appVersion: 0.12.0
kubeVersion: ">=1.29.0-0"
keywords: [ccf, confidential-computing, ledger, disaster-recovery]
