# Lists the fields of ccf.dev objects that refer to other objects, so that Kustomize adds name prefixes and hash
# suffixes to them. Name this file under `configurations` in your kustomization.
nameReference:
  - kind: CCFNetwork
    fieldSpecs:
      - {group: ccf.dev, path: spec/network}
  - kind: ConfigMap
    fieldSpecs:
      - {group: ccf.dev, path: spec/members/certificate/configMapKeyRef/name}
      - {group: ccf.dev, path: spec/members/encryptionPublicKey/configMapKeyRef/name}
      - {group: ccf.dev, path: spec/constitution/configMapRef/name}
      - {group: ccf.dev, path: spec/restore/source/s3/certificateAuthority/configMapKeyRef/name}
      - {group: ccf.dev, path: spec/restore/source/azure/certificateAuthority/configMapKeyRef/name}
      - {group: ccf.dev, path: spec/restore/source/gcs/certificateAuthority/configMapKeyRef/name}
      - {group: ccf.dev, path: spec/restoreDrill/source/s3/certificateAuthority/configMapKeyRef/name}
      - {group: ccf.dev, path: spec/restoreDrill/source/azure/certificateAuthority/configMapKeyRef/name}
      - {group: ccf.dev, path: spec/restoreDrill/source/gcs/certificateAuthority/configMapKeyRef/name}
      - {group: ccf.dev, path: spec/confidential/securityPolicy/configMapKeyRef/name}
      - {group: ccf.dev, path: spec/pods/volumes/configMap/name}
      - {group: ccf.dev, path: spec/destination/s3/certificateAuthority/configMapKeyRef/name}
      - {group: ccf.dev, path: spec/destination/azure/certificateAuthority/configMapKeyRef/name}
      - {group: ccf.dev, path: spec/destination/gcs/certificateAuthority/configMapKeyRef/name}
  - kind: Secret
    fieldSpecs:
      - {group: ccf.dev, path: spec/imagePullSecrets/name}
      - {group: ccf.dev, path: spec/env/valueFrom/secretKeyRef/name}
      - {group: ccf.dev, path: spec/restore/source/s3/credentialsSecretRef/name}
      - {group: ccf.dev, path: spec/restore/source/s3/certificateAuthority/secretKeyRef/name}
      - {group: ccf.dev, path: spec/restore/source/azure/credentialsSecretRef/name}
      - {group: ccf.dev, path: spec/restore/source/azure/certificateAuthority/secretKeyRef/name}
      - {group: ccf.dev, path: spec/restore/source/gcs/credentialsSecretRef/name}
      - {group: ccf.dev, path: spec/restore/source/gcs/certificateAuthority/secretKeyRef/name}
      - {group: ccf.dev, path: spec/restore/source/proxy/credentialsSecretRef/name}
      - {group: ccf.dev, path: spec/restoreDrill/source/s3/credentialsSecretRef/name}
      - {group: ccf.dev, path: spec/restoreDrill/source/s3/certificateAuthority/secretKeyRef/name}
      - {group: ccf.dev, path: spec/restoreDrill/source/azure/credentialsSecretRef/name}
      - {group: ccf.dev, path: spec/restoreDrill/source/azure/certificateAuthority/secretKeyRef/name}
      - {group: ccf.dev, path: spec/restoreDrill/source/gcs/credentialsSecretRef/name}
      - {group: ccf.dev, path: spec/restoreDrill/source/gcs/certificateAuthority/secretKeyRef/name}
      - {group: ccf.dev, path: spec/restoreDrill/source/proxy/credentialsSecretRef/name}
      - {group: ccf.dev, path: spec/governance/operatorMember/secretRef/name}
      - {group: ccf.dev, path: spec/pods/sidecars/env/valueFrom/secretKeyRef/name}
      - {group: ccf.dev, path: spec/pods/volumes/secret/secretName}
      - {group: ccf.dev, path: spec/destination/s3/credentialsSecretRef/name}
      - {group: ccf.dev, path: spec/destination/s3/certificateAuthority/secretKeyRef/name}
      - {group: ccf.dev, path: spec/destination/azure/credentialsSecretRef/name}
      - {group: ccf.dev, path: spec/destination/azure/certificateAuthority/secretKeyRef/name}
      - {group: ccf.dev, path: spec/destination/gcs/credentialsSecretRef/name}
      - {group: ccf.dev, path: spec/destination/gcs/certificateAuthority/secretKeyRef/name}
      - {group: ccf.dev, path: spec/destination/proxy/credentialsSecretRef/name}
  - kind: ServiceAccount
    fieldSpecs:
      - {group: ccf.dev, path: spec/restore/source/s3/serviceAccountName}
      - {group: ccf.dev, path: spec/restore/source/azure/serviceAccountName}
      - {group: ccf.dev, path: spec/restore/source/gcs/serviceAccountName}
      - {group: ccf.dev, path: spec/restoreDrill/source/s3/serviceAccountName}
      - {group: ccf.dev, path: spec/restoreDrill/source/azure/serviceAccountName}
      - {group: ccf.dev, path: spec/restoreDrill/source/gcs/serviceAccountName}
      - {group: ccf.dev, path: spec/pods/serviceAccountName}
      - {group: ccf.dev, path: spec/destination/s3/serviceAccountName}
      - {group: ccf.dev, path: spec/destination/azure/serviceAccountName}
      - {group: ccf.dev, path: spec/destination/gcs/serviceAccountName}
  - kind: PersistentVolumeClaim
    fieldSpecs:
      - {group: ccf.dev, path: spec/restore/source/persistentVolumeClaim/claimName}
      - {group: ccf.dev, path: spec/restoreDrill/source/persistentVolumeClaim/claimName}
      - {group: ccf.dev, path: spec/destination/persistentVolumeClaim/claimName}
  - kind: VolumeSnapshot
    fieldSpecs:
      - {group: ccf.dev, path: spec/restore/source/volumeSnapshot/name}
      - {group: ccf.dev, path: spec/restoreDrill/source/volumeSnapshot/name}
  - kind: VolumeSnapshotClass
    fieldSpecs:
      - {group: ccf.dev, path: spec/recovery/snapshotBefore/className}
      - {group: ccf.dev, path: spec/destination/volumeSnapshot/className}
  - kind: StorageClass
    fieldSpecs:
      - {group: ccf.dev, path: spec/storage/storageClassName}
      - {group: ccf.dev, path: spec/destination/volumeSnapshot/storageClassName}
  - kind: PriorityClass
    fieldSpecs:
      - {group: ccf.dev, path: spec/pods/priorityClassName}
  - kind: RuntimeClass
    fieldSpecs:
      - {group: ccf.dev, path: spec/pods/runtimeClassName}
