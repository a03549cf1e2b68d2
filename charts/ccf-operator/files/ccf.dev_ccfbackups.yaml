# Made by `python -m hack.crds` from ccf_operator/api; do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: ccfbackups.ccf.dev
spec:
  group: ccf.dev
  names:
    kind: CCFBackup
    listKind: CCFBackupList
    plural: ccfbackups
    singular: ccfbackup
    shortNames:
    - ccfb
    categories:
    - ccf-operator
  scope: Namespaced
  versions:
  - name: v1alpha1
    served: true
    storage: true
    additionalPrinterColumns:
    - name: Network
      type: string
      jsonPath: .spec.network
      description: The network whose ledger it is of.
      priority: 0
    - name: Complete
      type: string
      jsonPath: .status.conditions[?(@.type=="Complete")].status
      description: Whether the copy is there.
      priority: 0
    - name: Verified
      type: string
      jsonPath: .status.conditions[?(@.type=="Verified")].status
      description: Whether it was read back, and is whole.
      priority: 0
    - name: TxID
      type: string
      jsonPath: .status.txID
      description: The last transaction in it.
      priority: 0
    - name: Last verified
      type: date
      jsonPath: .status.verifiedAt
      description: Time since it was last read back.
      priority: 0
    - name: Bytes
      type: integer
      jsonPath: .status.bytes
      description: Size of all that it needs.
      priority: 0
    - name: Age
      type: date
      jsonPath: .metadata.creationTimestamp
      description: Time since it was asked for.
      priority: 0
    - name: Message
      type: string
      jsonPath: .status.conditions[?(@.type=="Complete")].message
      description: How far it is.
      priority: 1
    schema:
      openAPIV3Schema:
        description: One copy of a CCF network's ledger, in a place that outlives the cluster.
        type: object
        required:
        - spec
        properties:
          apiVersion:
            type: string
            description: Version of this API.
          kind:
            type: string
            description: CCFBackup
          metadata:
            type: object
          spec:
            description: What is to be copied, and where to.
            type: object
            properties:
              network:
                description: Name of the CCFNetwork, in this namespace.
                type: string
                minLength: 1
                maxLength: 40
              destination:
                description: Where the copy goes.
                type: object
                properties:
                  s3:
                    description: In a bucket.
                    type: object
                    properties:
                      bucket:
                        description: Name of the bucket, which must exist.
                        type: string
                        minLength: 3
                        maxLength: 63
                        x-kubernetes-validations:
                        - rule: self.matches(r'^[a-z0-9][a-z0-9.-]*[a-z0-9]$')
                          message: 'write the name of a bucket: lower-case letters, digits, ''-'' and ''.'''
                      endpoint:
                        description: URL of the store; that of AWS if absent.
                        type: string
                        maxLength: 300
                        x-kubernetes-validations:
                        - rule: self.matches(r'^https?://[^\s/@]+$')
                          message: write a URL without a path, for example https://s3.example:9000
                      region:
                        description: Region of the bucket; us-east-1 if absent.
                        type: string
                        minLength: 1
                        maxLength: 64
                      credentialsSecretRef:
                        description: The Secret with the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and AWS_SESSION_TOKEN
                          where there is one. It is mounted into the pod that copies, and the operator never reads it. Exactly
                          one of this and serviceAccountName.
                        type: object
                        properties:
                          name:
                            description: Name of the object, in the namespace of the network.
                            type: string
                            minLength: 1
                            maxLength: 253
                            x-kubernetes-validations:
                            - rule: self.matches(r'^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                              message: 'write the name of an object: lower-case letters, digits, ''-'' and ''.'''
                        required:
                        - name
                      serviceAccountName:
                        description: The ServiceAccount that the pod runs as, where the cloud gives its pods credentials of
                          their own (workload identity).
                        type: string
                        minLength: 1
                        maxLength: 253
                        x-kubernetes-validations:
                        - rule: self.matches(r'^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                          message: 'write the name of an object: lower-case letters, digits, ''-'' and ''.'''
                      certificateAuthority:
                        description: Authorities that the store's certificate may be of, beside the public ones.
                        type: object
                        properties:
                          configMapKeyRef:
                            description: They are in this ConfigMap.
                            type: object
                            properties:
                              name:
                                description: Name of the object, in the namespace of the network.
                                type: string
                                minLength: 1
                                maxLength: 253
                                x-kubernetes-validations:
                                - rule: self.matches(r'^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                                  message: 'write the name of an object: lower-case letters, digits, ''-'' and ''.'''
                              key:
                                description: Key of the object.
                                type: string
                                minLength: 1
                                maxLength: 253
                                x-kubernetes-validations:
                                - rule: self.matches(r'^[-._a-zA-Z0-9]+$')
                                  message: write a key of the object, for example alice_cert.pem
                            required:
                            - key
                            - name
                          secretKeyRef:
                            description: They are in this Secret.
                            type: object
                            properties:
                              name:
                                description: Name of the object, in the namespace of the network.
                                type: string
                                minLength: 1
                                maxLength: 253
                                x-kubernetes-validations:
                                - rule: self.matches(r'^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                                  message: 'write the name of an object: lower-case letters, digits, ''-'' and ''.'''
                              key:
                                description: Key of the object.
                                type: string
                                minLength: 1
                                maxLength: 253
                                x-kubernetes-validations:
                                - rule: self.matches(r'^[-._a-zA-Z0-9]+$')
                                  message: write a key of the object, for example alice_cert.pem
                            required:
                            - key
                            - name
                      serverSideEncryption:
                        description: How the store encrypts what it is given; as the bucket is set up if absent.
                        type: string
                        enum:
                        - AES256
                        - aws:kms
                        - aws:kms:dsse
                      sseKMSKeyId:
                        description: The key of aws:kms; the account's own if absent.
                        type: string
                        minLength: 1
                        maxLength: 2048
                      objectLockRetention:
                        description: For how long nobody may delete what is sent. The bucket must have object lock. A file
                          that an earlier backup has sent keeps the date that it was given.
                        type: object
                        properties:
                          mode:
                            description: 'GOVERNANCE: those may end it who have the right to. COMPLIANCE: nobody may.'
                            type: string
                            enum:
                            - GOVERNANCE
                            - COMPLIANCE
                          days:
                            description: How many days from the upload on.
                            type: integer
                            minimum: 1
                            maximum: 36500
                            format: int32
                        required:
                        - days
                        - mode
                    required:
                    - bucket
                  persistentVolumeClaim:
                    description: On a volume.
                    type: object
                    properties:
                      claimName:
                        description: Name of the PersistentVolumeClaim, in the namespace of the network.
                        type: string
                        minLength: 1
                        maxLength: 253
                        x-kubernetes-validations:
                        - rule: self.matches(r'^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                          message: 'write the name of an object: lower-case letters, digits, ''-'' and ''.'''
                    required:
                    - claimName
                  prefix:
                    description: Path below which they are; <namespace>/<network> if absent. No two networks may share one.
                    type: string
                    maxLength: 200
                    x-kubernetes-validations:
                    - rule: self.matches(r'^[a-zA-Z0-9_-][a-zA-Z0-9._-]*(/[a-zA-Z0-9_-][a-zA-Z0-9._-]*)*$')
                      message: write a path without a slash at its ends, for example prod/bank
                  volumeSnapshot:
                    description: Into a VolumeSnapshot.
                    type: object
                    properties:
                      className:
                        description: Its VolumeSnapshotClass; the default class of the volume's driver if absent.
                        type: string
                        minLength: 1
                        maxLength: 253
                        x-kubernetes-validations:
                        - rule: self.matches(r'^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                          message: 'write the name of an object: lower-case letters, digits, ''-'' and ''.'''
                      storageClassName:
                        description: Storage class of the temporary volume on which it is verified; the cluster's default
                          class if absent. It must be of the same driver. With the reclaim policy Retain each verification
                          leaves a volume.
                        type: string
                        minLength: 1
                        maxLength: 253
                        x-kubernetes-validations:
                        - rule: self.matches(r'^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                          message: 'write the name of an object: lower-case letters, digits, ''-'' and ''.'''
                x-kubernetes-validations:
                - rule: '[has(self.s3), has(self.persistentVolumeClaim), has(self.volumeSnapshot)].exists_one(given, given)'
                  message: 'write exactly one of s3: {bucket: <bucket>, …}, persistentVolumeClaim: {claimName: <claim>} and
                    volumeSnapshot: {…}'
                - rule: '!has(self.volumeSnapshot) || !has(self.prefix)'
                  message: 'a VolumeSnapshot has no prefix: leave it out'
                - rule: '!has(self.s3) || has(self.s3.credentialsSecretRef) != has(self.s3.serviceAccountName)'
                  message: 'write exactly one of credentialsSecretRef: {name: <Secret>} and serviceAccountName: <ServiceAccount>,
                    which the cloud knows'
                - rule: '!has(self.s3) || !has(self.s3.certificateAuthority) || has(self.s3.certificateAuthority.configMapKeyRef)
                    != has(self.s3.certificateAuthority.secretKeyRef)'
                  message: 'write exactly one of configMapKeyRef: {name: <ConfigMap>, key: <key>} and secretKeyRef: {name:
                    <Secret>, key: <key>}'
              verify:
                description: 'Full: all of the copy is read back, its signatures verified. Incremental: so is what is new
                  since the last backup to this place, and all of it once a day; of a VolumeSnapshot always all. None: it
                  is not read.'
                type: string
                enum:
                - Full
                - Incremental
                - None
                default: Full
              verifyInterval:
                description: 'After how long all of it is read back again, for as long as the object exists. Never with 0s,
                  or with verify: None.'
                type: string
                maxLength: 32
                default: 168h
                x-kubernetes-validations:
                - rule: self.matches(r'^([0-9]+(h|ms|m|s))+$')
                  message: write a number with its unit, h, m, s or ms, for example 30s, 10m or 500ms
              bytesPerSecond:
                description: How fast the pod reads the volume, sends and reads back, at most and all together, so that the
                  node beside it is not slowed.
                type: integer
                minimum: 65536
                format: int64
                default: 50000000
              progressDeadline:
                description: 'How long its pod may come no further, whether the volume hangs or the store, until another goes
                  on where it was. A store that does not answer is given up a little before. Of a VolumeSnapshot: how long
                  the driver may need to take it.'
                type: string
                maxLength: 32
                default: 10m
                x-kubernetes-validations:
                - rule: self.matches(r'^([0-9]+(h|ms|m|s))+$')
                  message: write a number with its unit, h, m, s or ms, for example 30s, 10m or 500ms
              schedule:
                description: 'Set by the schedule that has made the object: which of its copies stay.'
                type: object
                properties:
                  keepLast:
                    description: How many of the newest stay.
                    type: integer
                    minimum: 1
                    maximum: 10000
                    format: int32
                  keepDaily:
                    description: Of how many of the last days the newest stays, too; days are of UTC.
                    type: integer
                    minimum: 0
                    maximum: 10000
                    format: int32
                    default: 0
                  name:
                    description: Name of the CCFBackupSchedule.
                    type: string
                    minLength: 1
                    maxLength: 253
                    x-kubernetes-validations:
                    - rule: self.matches(r'^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                      message: 'write the name of an object: lower-case letters, digits, ''-'' and ''.'''
                required:
                - keepLast
                - name
            required:
            - destination
            - network
            x-kubernetes-validations:
            - rule: self == oldSelf
              message: 'a backup is made once and stays as a record: create another CCFBackup'
          status:
            description: What has become of the backup.
            type: object
            properties:
              conditions:
                description: 'Complete: the copy is there. Verified: it was read back, and is whole.'
                type: array
                items:
                  description: A Kubernetes condition (`metav1.Condition`).
                  type: object
                  properties:
                    type:
                      description: Name of the condition.
                      type: string
                      maxLength: 316
                    status:
                      description: True, False or Unknown.
                      type: string
                      enum:
                      - 'True'
                      - 'False'
                      - Unknown
                    reason:
                      description: One CamelCase word that says why.
                      type: string
                      maxLength: 1024
                    message:
                      description: A sentence for people.
                      type: string
                      maxLength: 32768
                    lastTransitionTime:
                      description: When the status of this condition last changed.
                      type: string
                      format: date-time
                    observedGeneration:
                      description: The generation of the spec that the condition was set for.
                      type: integer
                      format: int64
                  required:
                  - lastTransitionTime
                  - reason
                  - status
                  - type
                x-kubernetes-list-type: atomic
              txID:
                description: The last transaction in it.
                type: string
              recoveryCount:
                description: CCF's count of recoveries of the service by then.
                type: integer
                format: int64
              serviceKey:
                description: SHA-256 of the service's public key (DER), hex.
                type: string
              firstServiceKey:
                description: The same of the service that began the ledger.
                type: string
              manifestDigest:
                description: SHA-256 of its manifest in the store, hex.
                type: string
              bytes:
                description: Size of all that the backup needs.
                type: integer
                format: int64
              sentBytes:
                description: What had to be sent for it.
                type: integer
                format: int64
              node:
                description: The node beside which the ledger was read.
                type: string
              removed:
                description: Backups of the same schedule whose copies have gone since, by its retention.
                type: array
                items:
                  type: string
                x-kubernetes-list-type: atomic
              attempts:
                description: How many pods were to copy it.
                type: integer
                format: int64
              failures:
                description: How many of them have failed; after 6 the backup has.
                type: integer
                format: int64
              failedAt:
                description: When the last of these did.
                type: string
                format: date-time
              completedAt:
                description: When the copy was there.
                type: string
                format: date-time
              verifiedAt:
                description: When it was last read back, whole or damaged.
                type: string
                format: date-time
              verification:
                description: How it is read back after it was made.
                type: object
                properties:
                  attempts:
                    description: How many pods were to read it.
                    type: integer
                    format: int64
                  pod:
                    description: The one that reads it now.
                    type: string
                  request:
                    description: The value that the annotation ccf.dev/verify-request had when the last one began.
                    type: string
                  endedAt:
                    description: When the last one ended.
                    type: string
                    format: date-time
                  problem:
                    description: Why it could not read the backup. Verified then says what was known before.
                    type: string
                  failures:
                    description: How many in a row could not.
                    type: integer
                    format: int64
              snapshotSource:
                description: 'Of a backup that is a VolumeSnapshot: what that is taken of.'
                type: object
                properties:
                  networkUid:
                    description: UID of the CCFNetwork.
                    type: string
                  volume:
                    description: The claim.
                    type: string
                  generation:
                    description: The generation that its node wrote.
                    type: integer
                    format: int64
                  requestedAt:
                    description: When it was asked for.
                    type: string
                    format: date-time
                required:
                - generation
                - networkUid
                - requestedAt
                - volume
    subresources:
      status: {}
