apiVersion: v1
kind: Namespace
metadata:
  name: bank
  annotations:
    # Deleting the Namespace would delete the pods and the PVCs with the ledger.
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
