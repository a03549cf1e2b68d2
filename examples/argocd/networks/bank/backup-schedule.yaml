apiVersion: ccf.dev/v1alpha1
kind: CCFBackupSchedule
metadata:
  name: bank-nightly
spec:
  network: bank
  schedule: "0 2 * * *"
  retention: {keepLast: 14}
  destination: # Keep this equal to the source in restore.yaml.
    s3:
      bucket: backups
      endpoint: https://s3.example
      credentialsSecretRef: {name: backup-keys}
    prefix: prod/bank
