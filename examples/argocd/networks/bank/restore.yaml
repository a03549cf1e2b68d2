# On the first day, the location has no backup, so the operator creates a new service. After a disaster, the same commit
# restores the newest backup.
apiVersion: ccf.dev/v1alpha1
kind: CCFNetwork
metadata:
  name: bank
spec:
  restore:
    ifEmpty: Create
    source: # Keep this equal to the destination in backup-schedule.yaml.
      s3:
        bucket: backups
        endpoint: https://s3.example
        credentialsSecretRef: {name: backup-keys}
      prefix: prod/bank
