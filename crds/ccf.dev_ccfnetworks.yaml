# Made by `python -m hack.crds` from ccf_operator/api; do not edit.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: ccfnetworks.ccf.dev
spec:
  group: ccf.dev
  names:
    kind: CCFNetwork
    listKind: CCFNetworkList
    plural: ccfnetworks
    singular: ccfnetwork
    shortNames:
    - ccf
    categories:
    - ccf-operator
  scope: Namespaced
  versions:
  - name: v1alpha1
    served: true
    storage: true
    additionalPrinterColumns:
    - name: Ready
      type: string
      jsonPath: .status.readyNodes
      description: Nodes that serve clients / nodes wanted.
      priority: 0
    - name: Service
      type: string
      jsonPath: .status.service.status
      description: Status of the service in CCF's words.
      priority: 0
    - name: Phase
      type: string
      jsonPath: .status.phase
      description: Where the network is in its life.
      priority: 0
    - name: Recoveries
      type: integer
      jsonPath: .status.recoveries
      description: Disaster recoveries it has come through.
      priority: 0
    - name: TxID
      type: string
      jsonPath: .status.highWaterMark.txID
      description: Greatest committed TxID seen.
      priority: 0
    - name: Age
      type: date
      jsonPath: .metadata.creationTimestamp
      description: Time since it was created.
      priority: 0
    - name: Verdict
      type: string
      jsonPath: .status.quorum.verdict
      description: What is proven about quorum.
      priority: 1
    - name: Reason
      type: string
      jsonPath: .status.reason
      description: Why it is in this phase.
      priority: 1
    - name: Message
      type: string
      jsonPath: .status.message
      description: The same in a sentence.
      priority: 1
    schema:
      openAPIV3Schema:
        description: 'A CCF network: one CCF service over its whole life, disaster recoveries included.'
        type: object
        required:
        - spec
        properties:
          apiVersion:
            type: string
            description: Version of this API.
          kind:
            type: string
            description: CCFNetwork
          metadata:
            type: object
          spec:
            description: What a CCF network should be.
            type: object
            properties:
              nodes:
                description: How many nodes the service should have. Odd numbers serve.
                type: integer
                minimum: 1
                maximum: 9
                format: int32
                default: 3
              image:
                description: The CCF application image. Every node must run the same CCF binary, else it cannot join.
                type: string
                minLength: 1
                maxLength: 1024
                x-kubernetes-validations:
                - rule: self.matches(r'^\S+$')
                  message: write an image reference without spaces, for example registry.example/ccf-app:7.0.0
              ccfVersion:
                description: The version of CCF in the image, such as 7.0.22, where the image does not tell it. Nodes are
                  configured for it.
                type: string
                maxLength: 32
                x-kubernetes-validations:
                - rule: self.matches(r'^[0-9]{1,4}\.[0-9]{1,4}\.[0-9]{1,4}(-(dev|rc)[0-9]{1,4})?$')
                  message: write a version as CCF's releases are called, for example 7.0.22 or 7.0.0-rc1
              imagePullPolicy:
                description: When the image is pulled; Kubernetes' own default if absent.
                type: string
                enum:
                - Always
                - IfNotPresent
                - Never
              imagePullSecrets:
                description: Secrets for pulling the image.
                type: array
                maxItems: 16
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
                items:
                  description: A reference to an object of the same namespace.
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
              command:
                description: 'The CCF binary in the image, and arguments; the operator adds --config and --log-level. Not
                  the `command` of CCF''s configuration: whether a node starts, joins or recovers is for the operator to say.'
                type: array
                minItems: 1
                maxItems: 64
                default:
                - /opt/ccf/bin/js_generic
                items:
                  type: string
                  minLength: 1
                  maxLength: 4096
                x-kubernetes-list-type: atomic
              env:
                description: Variables of the environment that the application reads.
                type: array
                maxItems: 64
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
                items:
                  description: A variable of the environment that CCF runs in.
                  type: object
                  properties:
                    name:
                      description: Name of the variable.
                      type: string
                      maxLength: 253
                      x-kubernetes-validations:
                      - rule: self.matches(r'^[-._a-zA-Z][-._a-zA-Z0-9]*$')
                        message: 'write the name of a variable: letters, digits, ''_'', ''-'' and ''.'', no digit first'
                    value:
                      description: 'Its value: no secret, for CCF logs its environment when it starts.'
                      type: string
                      maxLength: 4096
                  required:
                  - name
                  - value
              enclave:
                description: What an image of CCF 6 was built for.
                type: object
                properties:
                  platform:
                    description: 'SNP on AMD SEV-SNP. Virtual protects nothing: for tests.'
                    type: string
                    enum:
                    - SNP
                    - Virtual
                    default: Virtual
                  file:
                    description: 'Refused: the application is an argument of `command`: `--enclave-file`.'
                    type: string
                  type:
                    description: 'Refused: it is always Release.'
                    type: string
                x-kubernetes-validations:
                - rule: '!has(self.file)'
                  message: 'leave file out: the application is an argument of `command`: `--enclave-file`'
                - rule: '!has(self.type)'
                  message: 'leave type out: it is always Release'
              members:
                description: The members the service starts with. Governance changes them later.
                type: array
                minItems: 1
                maxItems: 64
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
                items:
                  description: A member of the consortium that the service starts with.
                  type: object
                  properties:
                    name:
                      description: What the operator calls the member; CCF itself knows it by its certificate.
                      type: string
                      maxLength: 63
                      x-kubernetes-validations:
                      - rule: self.matches(r'^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                        message: write a name of lower-case letters, digits and '-', for example alice or bank-of-bob
                    certificate:
                      description: The member's identity certificate.
                      type: object
                      properties:
                        configMapKeyRef:
                          description: The PEM is in this ConfigMap.
                          type: object
                          properties:
                            name:
                              description: Name of the ConfigMap, in the namespace of the network.
                              type: string
                              minLength: 1
                              maxLength: 253
                              x-kubernetes-validations:
                              - rule: self.matches(r'^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                                message: 'write the name of an object: lower-case letters, digits, ''-'' and ''.'''
                            key:
                              description: Key of the ConfigMap.
                              type: string
                              minLength: 1
                              maxLength: 253
                              x-kubernetes-validations:
                              - rule: self.matches(r'^[-._a-zA-Z0-9]+$')
                                message: write a key of the object, for example alice_cert.pem
                          required:
                          - key
                          - name
                        value:
                          description: The PEM itself.
                          type: string
                          minLength: 1
                          maxLength: 16384
                      x-kubernetes-validations:
                      - rule: has(self.configMapKeyRef) != has(self.value)
                        message: 'write exactly one of configMapKeyRef: {name: <ConfigMap>, key: <key>} and value: <PEM text>'
                      - rule: '!has(self.value) || self.value.contains(''-----BEGIN CERTIFICATE-----'')'
                        message: 'value must be the PEM text itself, with the line -----BEGIN CERTIFICATE----- in it; to name
                          a file of a ConfigMap write configMapKeyRef: {name: <ConfigMap>, key: <key>}'
                    encryptionPublicKey:
                      description: The member's RSA public key, to which its recovery share is encrypted. A member without
                        one takes no part in recovery.
                      type: object
                      properties:
                        configMapKeyRef:
                          description: The PEM is in this ConfigMap.
                          type: object
                          properties:
                            name:
                              description: Name of the ConfigMap, in the namespace of the network.
                              type: string
                              minLength: 1
                              maxLength: 253
                              x-kubernetes-validations:
                              - rule: self.matches(r'^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                                message: 'write the name of an object: lower-case letters, digits, ''-'' and ''.'''
                            key:
                              description: Key of the ConfigMap.
                              type: string
                              minLength: 1
                              maxLength: 253
                              x-kubernetes-validations:
                              - rule: self.matches(r'^[-._a-zA-Z0-9]+$')
                                message: write a key of the object, for example alice_cert.pem
                          required:
                          - key
                          - name
                        value:
                          description: The PEM itself.
                          type: string
                          minLength: 1
                          maxLength: 16384
                      x-kubernetes-validations:
                      - rule: has(self.configMapKeyRef) != has(self.value)
                        message: 'write exactly one of configMapKeyRef: {name: <ConfigMap>, key: <key>} and value: <PEM text>'
                      - rule: '!has(self.value) || self.value.contains(''-----BEGIN PUBLIC KEY-----'')'
                        message: 'value must be the PEM text itself, with the line -----BEGIN PUBLIC KEY----- in it; to name
                          a file of a ConfigMap write configMapKeyRef: {name: <ConfigMap>, key: <key>}'
                    data:
                      description: Free-form data that the constitution may look at (CCF's member_data).
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    recoveryRole:
                      description: 'What the member is to recovery: Participant (one share of many; CCF''s default for a member
                        with an encryption key), Owner (a share that suffices alone) or NonParticipant.'
                      type: string
                      enum:
                      - Participant
                      - Owner
                      - NonParticipant
                  required:
                  - certificate
                  - name
                  x-kubernetes-validations:
                  - rule: '!has(self.recoveryRole) || self.recoveryRole == ''NonParticipant'' || has(self.encryptionPublicKey)'
                    message: 'a member who takes part in recovery needs a key for its recovery share: add encryptionPublicKey
                      or leave recoveryRole out'
              constitution:
                description: The constitution the service starts with. Governance changes it later.
                type: object
                properties:
                  configMapRef:
                    description: The ConfigMap whose keys hold the files of the constitution.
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
                  files:
                    description: 'Keys of the ConfigMap, concatenated in this order. Empty: every key that ends in .js, sorted.'
                    type: array
                    maxItems: 64
                    items:
                      type: string
                      minLength: 1
                      maxLength: 253
                      x-kubernetes-validations:
                      - rule: self.matches(r'^[-._a-zA-Z0-9]+$')
                        message: write a key of the object, for example alice_cert.pem
                    x-kubernetes-list-type: atomic
                required:
                - configMapRef
              recoveryThreshold:
                description: 'How many members'' shares a recovery takes, at the start of the service. Absent: those of all
                  members with an encryption key.'
                type: integer
                minimum: 1
                maximum: 254
                format: int32
              storage:
                description: The volume of each node.
                type: object
                default:
                  size: 10Gi
                  accessMode: ReadWriteOnce
                  scrubInterval: 24h
                  retention: KeepAll
                properties:
                  size:
                    description: Size of the volumes. Raised, those that exist grow where their storage class allows it; it
                      cannot be lowered once the service exists.
                    type: string
                    maxLength: 32
                    default: 10Gi
                    x-kubernetes-validations:
                    - rule: self.matches(r'^[0-9]+(\.[0-9]+)?(m|k|M|G|T|P|E|Ki|Mi|Gi|Ti|Pi|Ei)?$')
                      message: write an amount with its unit, for example 10Gi
                  storageClassName:
                    description: Storage class of the volumes; the cluster's default class if absent.
                    type: string
                    minLength: 1
                    maxLength: 253
                    x-kubernetes-validations:
                    - rule: self.matches(r'^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                      message: 'write the name of an object: lower-case letters, digits, ''-'' and ''.'''
                  accessMode:
                    description: 'With ReadWriteOncePod, where the storage driver knows it, two pods can never hold one volume.
                      The price: no ledger is verified while its node runs, no node starts from a snapshot, each joiner writes
                      the whole ledger anew, nothing is ever removed, and backups must be VolumeSnapshots.'
                    type: string
                    enum:
                    - ReadWriteOnce
                    - ReadWriteOncePod
                    default: ReadWriteOnce
                  scrubInterval:
                    description: 'How often the ledger on each volume is read whole and verified, beside the node that writes
                      it if there is one. 0s: never; nor are `ReadWriteOncePod` volumes, whatever this says.'
                    type: string
                    maxLength: 32
                    default: 24h
                    x-kubernetes-validations:
                    - rule: self.matches(r'^([0-9]+(h|ms|m|s))+$')
                      message: write a number with its unit, h, m, s or ms, for example 30s, 10m or 500ms
                  retention:
                    description: 'KeepAll: whatever nodes have written stays. KeepLineages: once the ledger on a volume has
                      been verified whole, what it does not need is removed there: what nodes wrote that were not chosen,
                      or that later ones have a copy of. That takes scrubbing: it is refused with `scrubInterval: 0s` or `ReadWriteOncePod`.'
                    type: string
                    enum:
                    - KeepAll
                    - KeepLineages
                    default: KeepAll
                x-kubernetes-validations:
                - rule: self.retention != 'KeepLineages' || (duration(self.scrubInterval) > duration('0s') && self.accessMode
                    != 'ReadWriteOncePod')
                  message: 'only scrubbing removes anything, and there is none with scrubInterval: 0s or accessMode: ReadWriteOncePod:
                    write retention: KeepAll, or have the volumes scrubbed'
              recovery:
                description: What is done when the majority is gone for good.
                type: object
                default:
                  mode: Automatic
                  quorumLossWindow: 30s
                  startDeadline: 10m
                  candidateDeadline: 10m
                  compareBeforeStart: 3s
                  trustMachineDisks: false
                properties:
                  mode:
                    description: 'Automatic: recover once the loss is proven. Manual: propose it and wait for approval. Disabled:
                      say what is lost and do nothing.'
                    type: string
                    enum:
                    - Automatic
                    - Manual
                    - Disabled
                    default: Automatic
                  quorumLossWindow:
                    description: How long no quorum must have been seen before the suspicion is announced. A proven loss is
                      acted on at once; a suspicion never is.
                    type: string
                    maxLength: 32
                    default: 30s
                    x-kubernetes-validations:
                    - rule: self.matches(r'^([0-9]+(h|ms|m|s))+$')
                      message: write a number with its unit, h, m, s or ms, for example 30s, 10m or 500ms
                  startDeadline:
                    description: How long a candidate may wait for its pod and its machine, and how long the pod of any node
                      may stay in each of the states before its node starts, until another takes its place.
                    type: string
                    maxLength: 32
                    default: 10m
                    x-kubernetes-validations:
                    - rule: self.matches(r'^([0-9]+(h|ms|m|s))+$')
                      message: write a number with its unit, h, m, s or ms, for example 30s, 10m or 500ms
                  candidateDeadline:
                    description: How long a candidate may run without progress, while its init container reads the ledger
                      as well as from the start of its container. CCF 7.0.12 and later report no progress during the replay.
                      Such a candidate may take six times this long, plus once more for every 100,000 transactions, while
                      it answers.
                    type: string
                    maxLength: 32
                    default: 10m
                    x-kubernetes-validations:
                    - rule: self.matches(r'^([0-9]+(h|ms|m|s))+$')
                      message: write a number with its unit, h, m, s or ms, for example 30s, 10m or 500ms
                  compareBeforeStart:
                    description: For how long a candidate compares the files that were verified before with their digests,
                      before CCF starts. The rest is compared by a pod beside it while CCF replays the ledger, and the choice
                      waits for both. The default is about what such a pod takes to start; `0s` leaves all of it to that.
                    type: string
                    maxLength: 32
                    default: 3s
                    x-kubernetes-validations:
                    - rule: self.matches(r'^([0-9]+(h|ms|m|s))+$')
                      message: write a number with its unit, h, m, s or ms, for example 30s, 10m or 500ms
                  trustMachineDisks:
                    description: Whether what a node had written counts as kept though its machine went down with it. CCF
                      does not sync its ledger to the disk, so say yes only where the disks outlive a power cut with all they
                      were given.
                    type: boolean
                    default: false
                  snapshotBefore:
                    description: Take a VolumeSnapshot of each volume before a recovery uses it; none if absent.
                    type: object
                    properties:
                      className:
                        description: Their VolumeSnapshotClass; the default class of the volumes' driver if absent.
                        type: string
                        minLength: 1
                        maxLength: 253
                        x-kubernetes-validations:
                        - rule: self.matches(r'^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                          message: 'write the name of an object: lower-case letters, digits, ''-'' and ''.'''
                      policy:
                        description: 'BestEffort: a candidate starts once the snapshot is taken, is refused, or the deadline
                          is over. Required: only once it is ready to use; after the deadline a person is told. No volume
                          is left out of a recovery for want of its snapshot.'
                        type: string
                        enum:
                        - BestEffort
                        - Required
                        default: BestEffort
                      deadline:
                        description: How long each is waited for.
                        type: string
                        maxLength: 32
                        default: 2m
                        x-kubernetes-validations:
                        - rule: self.matches(r'^([0-9]+(h|ms|m|s))+$')
                          message: write a number with its unit, h, m, s or ms, for example 30s, 10m or 500ms
              restore:
                description: The backup that a new network goes on from. It makes no difference to one that has begun.
                type: object
                properties:
                  source:
                    description: Where the backup is.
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
                              where there is one. It is mounted into the pod that copies, and the operator never reads it.
                              Exactly one of this and serviceAccountName.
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
                            description: The ServiceAccount that the pod runs as, where the cloud gives its pods credentials
                              of their own (workload identity).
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
                            description: For how long nobody may delete what is sent. The bucket must have object lock. A
                              file that an earlier backup has sent keeps the date that it was given.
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
                        description: Path below which they are; <namespace>/<network> if absent. No two networks may share
                          one.
                        type: string
                        maxLength: 200
                        x-kubernetes-validations:
                        - rule: self.matches(r'^[a-zA-Z0-9_-][a-zA-Z0-9._-]*(/[a-zA-Z0-9_-][a-zA-Z0-9._-]*)*$')
                          message: write a path without a slash at its ends, for example prod/bank
                      volumeSnapshot:
                        description: In this VolumeSnapshot of a node's volume.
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
                    x-kubernetes-validations:
                    - rule: '[has(self.s3), has(self.persistentVolumeClaim), has(self.volumeSnapshot)].exists_one(given, given)'
                      message: 'write exactly one of s3: {bucket: <bucket>, …}, persistentVolumeClaim: {claimName: <claim>}
                        and volumeSnapshot: {…}'
                    - rule: '!has(self.volumeSnapshot) || !has(self.prefix)'
                      message: 'a VolumeSnapshot has no prefix: leave it out'
                    - rule: '!has(self.s3) || has(self.s3.credentialsSecretRef) != has(self.s3.serviceAccountName)'
                      message: 'write exactly one of credentialsSecretRef: {name: <Secret>} and serviceAccountName: <ServiceAccount>,
                        which the cloud knows'
                    - rule: '!has(self.s3) || !has(self.s3.certificateAuthority) || has(self.s3.certificateAuthority.configMapKeyRef)
                        != has(self.s3.certificateAuthority.secretKeyRef)'
                      message: 'write exactly one of configMapKeyRef: {name: <ConfigMap>, key: <key>} and secretKeyRef: {name:
                        <Secret>, key: <key>}'
                  backup:
                    description: Its name; the newest one if absent.
                    type: string
                    minLength: 1
                    maxLength: 253
                    x-kubernetes-validations:
                    - rule: self.matches(r'^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                      message: 'write the name of an object: lower-case letters, digits, ''-'' and ''.'''
                required:
                - source
                x-kubernetes-validations:
                - rule: '!has(self.source.volumeSnapshot) || !has(self.backup)'
                  message: 'a VolumeSnapshot holds one backup: name it in source.volumeSnapshot, and leave backup out'
              certificates:
                description: How long certificates last. Governance renews them.
                type: object
                default:
                  nodeValidityDays: 365
                  serviceValidityDays: 365
                properties:
                  nodeValidityDays:
                    description: Days a node's certificate is valid.
                    type: integer
                    minimum: 1
                    maximum: 365
                    format: int32
                    default: 365
                  subjectName:
                    description: Subject of the nodes' certificates; CCF's default is `CN=CCF Node`.
                    type: string
                    maxLength: 256
                    x-kubernetes-validations:
                    - rule: self.matches(r'^CN=[^\r\n]+$')
                      message: write a subject that begins with CN=, for example CN=Bank
                  subjectAltNames:
                    description: 'More names that the nodes'' certificates are good for, as `dNSName:…` or `iPAddress:…`:
                      those of a load balancer or an ingress. The nodes'' own and the Service''s are always there.'
                    type: array
                    maxItems: 32
                    items:
                      type: string
                      minLength: 1
                      maxLength: 300
                      x-kubernetes-validations:
                      - rule: self.matches(r'^(dNSName|iPAddress):[^\s:][^\s]*$')
                        message: write a kind and a name, for example dNSName:bank.example or iPAddress:192.0.2.7
                    x-kubernetes-list-type: atomic
                  serviceValidityDays:
                    description: Days the service certificate is valid.
                    type: integer
                    minimum: 1
                    maximum: 365
                    format: int32
                    default: 365
                  curveId:
                    description: Curve of the nodes' keys; CCF's default is Secp384R1.
                    type: string
                    enum:
                    - Secp384R1
                    - Secp256R1
              serviceIdentity:
                description: What clients are told of the service.
                type: object
                default: {}
                properties:
                  overlap:
                    description: 'How long after a recovery the previous service''s certificate stays in bundle.pem: until
                      the next recovery if absent, not at all if 0s.'
                    type: string
                    maxLength: 32
                    x-kubernetes-validations:
                    - rule: self.matches(r'^([0-9]+(h|ms|m|s))+$')
                      message: write a number with its unit, h, m, s or ms, for example 30s, 10m or 500ms
              governance:
                description: What the operator does in the service's governance.
                type: object
                default: {}
                properties:
                  operatorMember:
                    description: With it the operator proposes, as this member, to trust nodes that join, to remove those
                      that have ended, and to open the service after a recovery. It never votes. May be given and taken away
                      at any time.
                    type: object
                    properties:
                      secretRef:
                        description: A Secret of type kubernetes.io/tls (tls.crt, tls.key) with the certificate and the signing
                          key of a member that has no encryption key. The operator needs the right to get this one Secret
                          (chart value operatorMembers).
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
                    required:
                    - secretRef
              rollout:
                description: How nodes are replaced that are made of something older.
                type: object
                default:
                  paused: false
                  allowDowngrade: false
                  evictions: OneAtATime
                properties:
                  paused:
                    description: Whether nodes stay as they are, whatever the spec says of new ones. Nodes that have ended
                      are replaced all the same.
                    type: boolean
                    default: false
                  replace:
                    description: Names of nodes to replace by new ones, though nothing may have changed. No name is ever used
                      again, so one may stay here.
                    type: array
                    maxItems: 16
                    x-kubernetes-list-type: set
                    items:
                      type: string
                      minLength: 1
                      maxLength: 253
                      x-kubernetes-validations:
                      - rule: self.matches(r'^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                        message: 'write the name of an object: lower-case letters, digits, ''-'' and ''.'''
                  resumedAt:
                    description: A rollout that has stopped by itself tries again when this changes; a time, by convention.
                    type: string
                    maxLength: 64
                  allowDowngrade:
                    description: Whether nodes may join, or recover the ledger, with an older release of CCF than has written
                      it. Never with an older major version. A rollout that is not complete can be taken back without this.
                    type: boolean
                    default: false
                  evictions:
                    description: 'What evictions may take away. OneAtATime: one node while all are well, as tools need that
                      refuse to begin under a budget that allows nothing; but none once a machine with a node is seen to be
                      drained, until another has taken its place, and none of one or two nodes. AfterReplacement: none before
                      that. With either, one may go where no new node can take its place.'
                    type: string
                    enum:
                    - OneAtATime
                    - AfterReplacement
                    default: OneAtATime
              consensus:
                description: Times of the consensus protocol.
                type: object
                default:
                  messageTimeout: 100ms
                  electionTimeout: 5000ms
                properties:
                  messageTimeout:
                    description: How often the primary is heard from.
                    type: string
                    maxLength: 32
                    default: 100ms
                    x-kubernetes-validations:
                    - rule: self.matches(r'^([0-9]+(h|ms|m|s))+$')
                      message: write a number with its unit, h, m, s or ms, for example 30s, 10m or 500ms
                  electionTimeout:
                    description: After how long without the primary a backup stands for election.
                    type: string
                    maxLength: 32
                    default: 5000ms
                    x-kubernetes-validations:
                    - rule: self.matches(r'^([0-9]+(h|ms|m|s))+$')
                      message: write a number with its unit, h, m, s or ms, for example 30s, 10m or 500ms
                  maxUncommittedTxCount:
                    description: Uncommitted transactions from which on the primary refuses more, 0 for none; CCF's default
                      is 10000.
                    type: integer
                    minimum: 0
                    maximum: 1000000000
                    format: int32
                x-kubernetes-validations:
                - rule: duration(self.messageTimeout) > duration('0s') && duration(self.electionTimeout) > duration(self.messageTimeout)
                  message: 'electionTimeout must be longer than messageTimeout, or nodes stand for election between two messages
                    of a healthy primary; write for example messageTimeout: 100ms, electionTimeout: 5000ms'
              ledger:
                description: The files of the ledger.
                type: object
                default:
                  chunkSize: 5MB
                properties:
                  chunkSize:
                    description: Size after which a new ledger file is begun.
                    type: string
                    maxLength: 16
                    default: 5MB
                    x-kubernetes-validations:
                    - rule: self.matches(r'^[1-9][0-9]*(B|KB|MB|GB)$')
                      message: write a whole number with its unit, B, KB, MB or GB, for example 5MB
                  maxTransactionSize:
                    description: Maximum size of one transaction. It must not exceed `memory.maxMsgSize`, and before CCF 7.0.19
                      it must be at least 2KB smaller. CCF's default is 32MB. From CCF 7.0.13 on.
                    type: string
                    maxLength: 16
                    x-kubernetes-validations:
                    - rule: self.matches(r'^[1-9][0-9]*(B|KB|MB|GB)$')
                      message: write a whole number with its unit, B, KB, MB or GB, for example 5MB
                  directory:
                    description: 'Refused: each node writes a generation of its own.'
                    type: string
                  readOnlyDirectories:
                    description: 'Refused: each node writes a generation of its own.'
                    type: array
                    items:
                      type: string
                    x-kubernetes-list-type: atomic
                  maxReadSize:
                    description: 'Refused: `memory.maxMsgSize` sets it in every supported release.'
                    type: string
                  maxPendingAppendBytes:
                    description: 'Refused: `memory.circuitSize` sets it in every supported release.'
                    type: string
                x-kubernetes-validations:
                - rule: '!has(self.directory)'
                  message: 'leave directory out: each node writes a generation of its own'
                - rule: '!has(self.readOnlyDirectories)'
                  message: 'leave readOnlyDirectories out: each node writes a generation of its own'
                - rule: '!has(self.maxReadSize)'
                  message: 'leave maxReadSize out: `memory.maxMsgSize` sets it in every supported release'
                - rule: '!has(self.maxPendingAppendBytes)'
                  message: 'leave maxPendingAppendBytes out: `memory.circuitSize` sets it in every supported release'
              snapshots:
                description: Snapshots of the service's state.
                type: object
                default:
                  txCount: 10000
                  keep: 3
                properties:
                  txCount:
                    description: Most transactions between two snapshots; where entries are large the operator has more made,
                      if it can. Nodes start from one that spares them at least so many, or half of a ledger of 64 MiB or
                      more.
                    type: integer
                    minimum: 10
                    maximum: 1000000000
                    format: int32
                    default: 10000
                  timeInterval:
                    description: 'How long what is committed may wait for a snapshot. Before CCF 7.0.0, where the version
                      is not known, and of nodes that are older than a change of this, the operator has it made; before 7.0.0
                      that takes `governance.operatorMember`. The operator waits for 20 transactions since the last. Absent:
                      none is made by time.'
                    type: string
                    maxLength: 32
                    x-kubernetes-validations:
                    - rule: self.matches(r'^([0-9]+(h|ms|m|s))+$')
                      message: write a number with its unit, h, m, s or ms, for example 30s, 10m or 500ms
                  keep:
                    description: 'How many of a node''s snapshots stay; older ones go when it is scrubbed, also those that
                      earlier nodes have left on its volume, unless a recovery may need their ledgers. So all stay with `storage.scrubInterval:
                      0s`, and on `ReadWriteOncePod` volumes.'
                    type: integer
                    minimum: 1
                    maximum: 1000
                    format: int32
                    default: 3
                  directory:
                    description: 'Refused: each node writes a generation of its own, and backups fetch the primary''s snapshots.'
                    type: string
                  readOnlyDirectory:
                    description: 'Refused: each node writes a generation of its own, and backups fetch the primary''s snapshots.'
                    type: string
                  minTxCount:
                    description: 'Refused: when snapshots are made is said by `snapshots.txCount` and `snapshots.timeInterval`.'
                    type: integer
                  backupFetch:
                    description: 'Refused: each node writes a generation of its own, and backups fetch the primary''s snapshots.'
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - rule: '!has(self.directory)'
                  message: 'leave directory out: each node writes a generation of its own, and backups fetch the primary''s
                    snapshots'
                - rule: '!has(self.readOnlyDirectory)'
                  message: 'leave readOnlyDirectory out: each node writes a generation of its own, and backups fetch the primary''s
                    snapshots'
                - rule: '!has(self.minTxCount)'
                  message: 'leave minTxCount out: when snapshots are made is said by `snapshots.txCount` and `snapshots.timeInterval`'
                - rule: '!has(self.backupFetch)'
                  message: 'leave backupFetch out: each node writes a generation of its own, and backups fetch the primary''s
                    snapshots'
              ledgerSignatures:
                description: When the ledger is signed.
                type: object
                default:
                  txCount: 5000
                  delay: 1000ms
                properties:
                  txCount:
                    description: Transactions between two signatures.
                    type: integer
                    minimum: 1
                    maximum: 1000000
                    format: int32
                    default: 5000
                  delay:
                    description: Longest time between a transaction and its signature.
                    type: string
                    maxLength: 32
                    default: 1000ms
                    x-kubernetes-validations:
                    - rule: self.matches(r'^([0-9]+(h|ms|m|s))+$')
                      message: write a number with its unit, h, m, s or ms, for example 30s, 10m or 500ms
              clientInterface:
                description: The interface that clients, members and joining nodes use.
                type: object
                default: {}
                properties:
                  maxOpenSessionsSoft:
                    description: Sessions from which on requests get 503; CCF's default is 1000.
                    type: integer
                    minimum: 1
                    maximum: 1000000
                    format: int32
                  maxOpenSessionsHard:
                    description: 'Sessions from which on new ones are cut off: more than the soft limit; CCF''s default is
                      1010.'
                    type: integer
                    minimum: 2
                    maximum: 1000000
                    format: int32
                  forwardingTimeoutMs:
                    description: Milliseconds that a backup waits for the primary's answer to a request; CCF's default is
                      3000.
                    type: integer
                    minimum: 1
                    maximum: 3600000
                    format: int32
                  httpConfiguration:
                    description: Limits of HTTP requests.
                    type: object
                    properties:
                      maxBodySize:
                        description: Size of a request's body; CCF's default is 1MB.
                        type: string
                        maxLength: 16
                        x-kubernetes-validations:
                        - rule: self.matches(r'^[1-9][0-9]*(B|KB|MB|GB)$')
                          message: write a whole number with its unit, B, KB, MB or GB, for example 5MB
                      maxHeaderSize:
                        description: Size of one header; CCF's default is 16KB.
                        type: string
                        maxLength: 16
                        x-kubernetes-validations:
                        - rule: self.matches(r'^[1-9][0-9]*(B|KB|MB|GB)$')
                          message: write a whole number with its unit, B, KB, MB or GB, for example 5MB
                      maxHeadersCount:
                        description: Headers of one request; CCF's default is 256.
                        type: integer
                        minimum: 1
                        maximum: 100000
                        format: int32
                      maxRequestTargetSize:
                        description: Size of a request's path and query; CCF's default is 16KB. From CCF 7.0.16 on.
                        type: string
                        maxLength: 16
                        x-kubernetes-validations:
                        - rule: self.matches(r'^[1-9][0-9]*(B|KB|MB|GB)$')
                          message: write a whole number with its unit, B, KB, MB or GB, for example 5MB
                      maxConcurrentStreamsCount:
                        description: 'Refused: it is of HTTP/2, and the interfaces speak HTTP/1.1.'
                        type: integer
                      initialWindowSize:
                        description: 'Refused: it is of HTTP/2, and the interfaces speak HTTP/1.1.'
                        type: string
                      maxFrameSize:
                        description: 'Refused: it is of HTTP/2, and the interfaces speak HTTP/1.1.'
                        type: string
                    x-kubernetes-validations:
                    - rule: '!has(self.maxConcurrentStreamsCount)'
                      message: 'leave maxConcurrentStreamsCount out: it is of HTTP/2, and the interfaces speak HTTP/1.1'
                    - rule: '!has(self.initialWindowSize)'
                      message: 'leave initialWindowSize out: it is of HTTP/2, and the interfaces speak HTTP/1.1'
                    - rule: '!has(self.maxFrameSize)'
                      message: 'leave maxFrameSize out: it is of HTTP/2, and the interfaces speak HTTP/1.1'
                  bindAddress:
                    description: 'Refused: clients, members, joiners and the operator all rely on them.'
                    type: string
                  publishedAddress:
                    description: 'Refused: clients, members, joiners and the operator all rely on them.'
                    type: string
                  protocol:
                    description: 'Refused: clients, members, joiners and the operator all rely on them.'
                    type: string
                  appProtocol:
                    description: 'Refused: clients, members, joiners and the operator all rely on them.'
                    type: string
                  endorsement:
                    description: 'Refused: clients, members, joiners and the operator all rely on them.'
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  acceptedEndpoints:
                    description: 'Refused: clients, members, joiners and the operator all rely on them.'
                    type: array
                    items:
                      type: string
                    x-kubernetes-list-type: atomic
                  enabledOperatorFeatures:
                    description: 'Refused: clients, members, joiners and the operator all rely on them.'
                    type: array
                    items:
                      type: string
                    x-kubernetes-list-type: atomic
                  redirections:
                    description: 'Refused: whoever asks any node gets an answer: backups pass on what only the primary can
                      do.'
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                x-kubernetes-validations:
                - rule: '(has(self.maxOpenSessionsHard) ? self.maxOpenSessionsHard : 1010) > (has(self.maxOpenSessionsSoft)
                    ? self.maxOpenSessionsSoft : 1000)'
                  message: 'maxOpenSessionsHard must be greater than maxOpenSessionsSoft, or CCF does not start: write both,
                    for example maxOpenSessionsSoft: 2000, maxOpenSessionsHard: 2010'
                - rule: '!has(self.bindAddress)'
                  message: 'leave bindAddress out: clients, members, joiners and the operator all rely on them'
                - rule: '!has(self.publishedAddress)'
                  message: 'leave publishedAddress out: clients, members, joiners and the operator all rely on them'
                - rule: '!has(self.protocol)'
                  message: 'leave protocol out: clients, members, joiners and the operator all rely on them'
                - rule: '!has(self.appProtocol)'
                  message: 'leave appProtocol out: clients, members, joiners and the operator all rely on them'
                - rule: '!has(self.endorsement)'
                  message: 'leave endorsement out: clients, members, joiners and the operator all rely on them'
                - rule: '!has(self.acceptedEndpoints)'
                  message: 'leave acceptedEndpoints out: clients, members, joiners and the operator all rely on them'
                - rule: '!has(self.enabledOperatorFeatures)'
                  message: 'leave enabledOperatorFeatures out: clients, members, joiners and the operator all rely on them'
                - rule: '!has(self.redirections)'
                  message: 'leave redirections out: whoever asks any node gets an answer: backups pass on what only the primary
                    can do'
              networkPolicy:
                description: Who may reach the nodes over the network.
                type: object
                default: {}
                properties:
                  clients:
                    description: 'Who may use the clients'' interface. Absent: everybody. Empty: only who is let in by policies
                      of your own.'
                    type: array
                    maxItems: 64
                    items:
                      description: 'A peer, as in a NetworkPolicy: an ipBlock, or one or both selectors.'
                      type: object
                      properties:
                        podSelector:
                          description: 'Labels of pods; empty: all.'
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        namespaceSelector:
                          description: 'Labels of their namespaces; absent: the network''s own namespace; empty: all.'
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                        ipBlock:
                          description: 'Addresses outside the cluster: `cidr`, and `except`.'
                          type: object
                          x-kubernetes-preserve-unknown-fields: true
                    x-kubernetes-list-type: atomic
              serviceSubjectName:
                description: Subject of the service certificate, from the start of the service on; CCF's default is `CN=CCF
                  Service`.
                type: string
                maxLength: 256
                x-kubernetes-validations:
                - rule: self.matches(r'^CN=[^\r\n]+$')
                  message: write a subject that begins with CN=, for example CN=Bank
              serviceData:
                description: Free-form data about the service, given to it when it starts and when it recovers.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              coseSignatures:
                description: Claims of the ledger's COSE signatures, from the start of the service on.
                type: object
                properties:
                  issuer:
                    description: Who signs.
                    type: string
                    minLength: 1
                    maxLength: 1024
                  subject:
                    description: What is signed.
                    type: string
                    minLength: 1
                    maxLength: 1024
                required:
                - issuer
                - subject
              serviceConfiguration:
                description: Limits that the service keeps in its ledger, from its start on.
                type: object
                properties:
                  maximumNodeCertificateValidityDays:
                    description: Longest validity of a node's certificate; CCF's default is 365.
                    type: integer
                    minimum: 1
                    maximum: 3650
                    format: int32
                  maximumServiceCertificateValidityDays:
                    description: Longest validity of the service certificate; CCF's default is 365.
                    type: integer
                    minimum: 1
                    maximum: 3650
                    format: int32
                  recentCoseProposalsWindowSize:
                    description: How many proposals are remembered, so that none is taken twice; CCF's default is 100.
                    type: integer
                    minimum: 1
                    maximum: 10000
                    format: int32
              attestation:
                description: What a node needs to attest itself on AMD SEV-SNP.
                type: object
                default: {}
                properties:
                  snpSecurityPolicyFile:
                    description: The container's security policy.
                    type: string
                    minLength: 1
                    maxLength: 4096
                  snpUvmEndorsementsFile:
                    description: Endorsements of the utility VM, a COSE Sign1 in base64.
                    type: string
                    minLength: 1
                    maxLength: 4096
                  snpEndorsementsFile:
                    description: Endorsements of the hardware; used before those of the servers.
                    type: string
                    minLength: 1
                    maxLength: 4096
                  snpEndorsementsServers:
                    description: Servers that have endorsements, asked in this order.
                    type: array
                    maxItems: 16
                    items:
                      description: Where a node gets the endorsements of its hardware.
                      type: object
                      properties:
                        type:
                          description: Kind of server.
                          type: string
                          enum:
                          - Azure
                          - AMD
                          - THIM
                        url:
                          description: Its address; CCF has one for each kind.
                          type: string
                          minLength: 1
                          maxLength: 1024
                        maxRetriesCount:
                          description: How often it is asked again.
                          type: integer
                          minimum: 0
                          maximum: 1000
                          format: int32
                      required:
                      - type
                    x-kubernetes-list-type: atomic
                  hostDataTransparentStatementPath:
                    description: A transparent statement (SCITT) about the host data, by which a node may join. From CCF 7.0.0
                      on.
                    type: string
                    minLength: 1
                    maxLength: 4096
              jwt:
                description: Issuers of JSON Web Tokens.
                type: object
                default: {}
                properties:
                  keyRefreshInterval:
                    description: How often the keys of issuers with auto-refresh are fetched; CCF's default is 30 minutes.
                    type: string
                    maxLength: 32
                    x-kubernetes-validations:
                    - rule: self.matches(r'^([0-9]+(h|ms|m|s))+$')
                      message: write a number with its unit, h, m, s or ms, for example 30s, 10m or 500ms
                  keyRefreshMaxResponseSize:
                    description: Size of an issuer's answer; CCF's default is 1MB. From CCF 7.0.7 on.
                    type: string
                    maxLength: 16
                    x-kubernetes-validations:
                    - rule: self.matches(r'^[1-9][0-9]*(B|KB|MB|GB)$')
                      message: write a whole number with its unit, B, KB, MB or GB, for example 5MB
              workerThreads:
                description: Threads that answer requests, besides the first. Experimental in CCF.
                type: integer
                minimum: 0
                maximum: 64
                format: int32
              ignoreFirstSigterm:
                description: A primary whose pod is evicted or deleted names its successor before it ends, which spares clients
                  an election. The image must have /bin/sh and sleep. Without effect before CCF 7.
                type: boolean
                default: false
              idleConnectionTimeout:
                description: After how long without a word a client's connection is closed; CCF's default is a minute.
                type: string
                maxLength: 32
                x-kubernetes-validations:
                - rule: self.matches(r'^([0-9]+(h|ms|m|s))+$')
                  message: write a number with its unit, h, m, s or ms, for example 30s, 10m or 500ms
              clientConnectionTimeout:
                description: After how long a node gives up to connect to another; CCF's default is 2 seconds.
                type: string
                maxLength: 32
                x-kubernetes-validations:
                - rule: self.matches(r'^([0-9]+(h|ms|m|s))+$')
                  message: write a number with its unit, h, m, s or ms, for example 30s, 10m or 500ms
              tickInterval:
                description: How often a node looks at its timers; CCF's default is 10 milliseconds.
                type: string
                maxLength: 32
                x-kubernetes-validations:
                - rule: self.matches(r'^([0-9]+(h|ms|m|s))+$')
                  message: write a number with its unit, h, m, s or ms, for example 30s, 10m or 500ms
              slowIoLoggingThreshold:
                description: Reads and writes that take longer are logged; CCF's default is 10 milliseconds.
                type: string
                maxLength: 32
                x-kubernetes-validations:
                - rule: self.matches(r'^([0-9]+(h|ms|m|s))+$')
                  message: write a number with its unit, h, m, s or ms, for example 30s, 10m or 500ms
              nodeToNodeMessageLimit:
                description: Number of messages after which two nodes replace the keys of their channel. This is not a size.
                  CCF's default is 23726566.
                type: integer
                minimum: 1000000
                maximum: 1000000000
                format: int32
              identityHistoryFetch:
                description: How nodes find the identities of earlier services.
                type: object
                default: {}
                properties:
                  maxAttempts:
                    description: Tries; CCF's default is 100.
                    type: integer
                    minimum: 1
                    maximum: 1000000
                    format: int32
                  retryInterval:
                    description: Time between two; CCF's default is 100ms.
                    type: string
                    maxLength: 32
                    x-kubernetes-validations:
                    - rule: self.matches(r'^([0-9]+(h|ms|m|s))+$')
                      message: write a number with its unit, h, m, s or ms, for example 30s, 10m or 500ms
              memory:
                description: Buffers between CCF's threads.
                type: object
                default: {}
                properties:
                  circuitSize:
                    description: From CCF 7.0.19, the amount of unwritten ledger data at which a node rejects requests. In
                      older releases, the size of the ring buffer, which must be a power of two. CCF's default is 16MB.
                    type: string
                    maxLength: 16
                    x-kubernetes-validations:
                    - rule: self.matches(r'^[1-9][0-9]*(B|KB|MB|GB)$')
                      message: write a whole number with its unit, B, KB, MB or GB, for example 5MB
                  maxMsgSize:
                    description: Maximum size of one ledger read and of one message between nodes. CCF's default is 64MB.
                    type: string
                    maxLength: 16
                    x-kubernetes-validations:
                    - rule: self.matches(r'^[1-9][0-9]*(B|KB|MB|GB)$')
                      message: write a whole number with its unit, B, KB, MB or GB, for example 5MB
                  maxFragmentSize:
                    description: Maximum size of one fragment of a message. CCF's default is 256KB. Ignored from CCF 7.0.19.
                    type: string
                    maxLength: 16
                    x-kubernetes-validations:
                    - rule: self.matches(r'^[1-9][0-9]*(B|KB|MB|GB)$')
                      message: write a whole number with its unit, B, KB, MB or GB, for example 5MB
              historicalCacheSoftLimit:
                description: Memory for historical queries and receipts; CCF's default is 512MB.
                type: string
                maxLength: 16
                x-kubernetes-validations:
                - rule: self.matches(r'^[1-9][0-9]*(B|KB|MB|GB)$')
                  message: write a whole number with its unit, B, KB, MB or GB, for example 5MB
              pods:
                description: How the pods of the nodes are run.
                type: object
                default:
                  resources:
                    requests:
                      cpu: 100m
                      memory: 256Mi
                  runAsUser: 1000
                  hostSpread: Required
                  zoneSpread: Preferred
                properties:
                  resources:
                    description: Requests and limits of the container that runs CCF. The default is enough for a gigabyte
                      of ledger with snapshots; a primary from which a joiner copies all of the ledger needs up to its size
                      more.
                    type: object
                    default:
                      requests:
                        cpu: 100m
                        memory: 256Mi
                    properties:
                      limits:
                        description: The most it may use.
                        type: object
                        maxProperties: 32
                        additionalProperties:
                          x-kubernetes-int-or-string: true
                      requests:
                        description: What is kept free for it.
                        type: object
                        maxProperties: 32
                        default:
                          cpu: 100m
                          memory: 256Mi
                        additionalProperties:
                          x-kubernetes-int-or-string: true
                  nodeSelector:
                    description: Labels of the Kubernetes Nodes that may run a node.
                    type: object
                    additionalProperties:
                      type: string
                  tolerations:
                    description: Taints that do not keep nodes away, besides those the operator tolerates of itself.
                    type: array
                    maxItems: 64
                    items:
                      description: A toleration, as in a Pod.
                      type: object
                      properties:
                        key:
                          description: 'Key of the taint; absent with operator Exists: every taint.'
                          type: string
                        operator:
                          description: How the value is compared.
                          type: string
                          enum:
                          - Exists
                          - Equal
                        value:
                          description: Value of the taint, with operator Equal.
                          type: string
                        effect:
                          description: 'Effect of the taint; absent: every effect.'
                          type: string
                          enum:
                          - NoSchedule
                          - PreferNoSchedule
                          - NoExecute
                        tolerationSeconds:
                          description: For how long, with effect NoExecute.
                          type: integer
                          format: int64
                    x-kubernetes-list-type: atomic
                  priorityClassName:
                    description: Priority class of the pods.
                    type: string
                    minLength: 1
                    maxLength: 253
                    x-kubernetes-validations:
                    - rule: self.matches(r'^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                      message: 'write the name of an object: lower-case letters, digits, ''-'' and ''.'''
                  serviceAccountName:
                    description: Service account of the pods; they never get its token.
                    type: string
                    minLength: 1
                    maxLength: 253
                    x-kubernetes-validations:
                    - rule: self.matches(r'^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                      message: 'write the name of an object: lower-case letters, digits, ''-'' and ''.'''
                  runAsUser:
                    description: User and group id that CCF runs as; never root. Fixed once the service exists, for its files
                      are for that user alone.
                    type: integer
                    minimum: 1
                    maximum: 2147483647
                    format: int32
                    default: 1000
                  seLinuxOptions:
                    description: Where machines enforce SELinux, a pod can read the volume of another only at the same level,
                      as scrubbing and the history of joiners need. OpenShift gives all pods of a namespace one level; elsewhere
                      choose one for each network.
                    type: object
                    properties:
                      level:
                        description: The level of all pods of the network, such as `s0:c123,c456`.
                        type: string
                        maxLength: 64
                        x-kubernetes-validations:
                        - rule: self.matches(r'^s[0-9]+(:c[0-9]+([,.]c[0-9]+)*)?$')
                          message: write a level such as s0:c123,c456
                    required:
                    - level
                  labels:
                    description: More labels of all pods of the network, for policies and meshes.
                    type: object
                    maxProperties: 32
                    additionalProperties:
                      type: string
                      maxLength: 63
                  annotations:
                    description: 'More annotations of all pods of the network, for meshes and autoscalers, such as `karpenter.sh/do-not-disrupt:
                      "true"`.'
                    type: object
                    maxProperties: 32
                    additionalProperties:
                      type: string
                      maxLength: 4096
                  runtimeClassName:
                    description: Runtime class of the nodes' pods, such as one for confidential containers.
                    type: string
                    minLength: 1
                    maxLength: 253
                    x-kubernetes-validations:
                    - rule: self.matches(r'^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                      message: 'write the name of an object: lower-case letters, digits, ''-'' and ''.'''
                  supplementalGroups:
                    description: More groups that CCF runs in, such as the one that may open a machine's attestation device.
                    type: array
                    maxItems: 16
                    items:
                      type: integer
                      minimum: 1
                      maximum: 2147483647
                      format: int32
                    x-kubernetes-list-type: atomic
                  securityContext:
                    description: Profiles that policies or confidential runtimes ask for, of all pods of the network.
                    type: object
                    properties:
                      seccompProfile:
                        description: 'Absent: RuntimeDefault.'
                        type: object
                        properties:
                          type:
                            description: The container runtime's own, or one that is installed on every machine.
                            type: string
                            enum: &id001
                            - RuntimeDefault
                            - Localhost
                          localhostProfile:
                            description: Which one, with type Localhost.
                            type: string
                            minLength: 1
                            maxLength: 4095
                        required:
                        - type
                        x-kubernetes-validations:
                        - rule: (self.type == 'Localhost') == has(self.localhostProfile)
                          message: 'write either type: RuntimeDefault alone, or type: Localhost with localhostProfile: <its
                            name on the machines>'
                      appArmorProfile:
                        description: 'Absent: as the machine has it. A machine without AppArmor rejects pods with one.'
                        type: object
                        properties:
                          type:
                            description: The container runtime's own, or one that is installed on every machine.
                            type: string
                            enum: *id001
                          localhostProfile:
                            description: Which one, with type Localhost.
                            type: string
                            minLength: 1
                            maxLength: 4095
                        required:
                        - type
                        x-kubernetes-validations:
                        - rule: (self.type == 'Localhost') == has(self.localhostProfile)
                          message: 'write either type: RuntimeDefault alone, or type: Localhost with localhostProfile: <its
                            name on the machines>'
                      supplementalGroupsPolicy:
                        description: 'Strict: processes are in no group that only the image''s `/etc/group` names.'
                        type: string
                        enum:
                        - Merge
                        - Strict
                      runAsUser:
                        description: 'Refused: `pods.runAsUser` is the user, the group and the owner of the volumes.'
                        type: integer
                        format: int64
                      runAsGroup:
                        description: 'Refused: `pods.runAsUser` is the user, the group and the owner of the volumes.'
                        type: integer
                        format: int64
                      fsGroup:
                        description: 'Refused: `pods.runAsUser` is the user, the group and the owner of the volumes.'
                        type: integer
                        format: int64
                      runAsNonRoot:
                        description: 'Refused: no pod ever runs as root.'
                        type: boolean
                      supplementalGroups:
                        description: 'Refused: see `pods.supplementalGroups`.'
                        type: array
                        maxItems: 64
                        items:
                          type: integer
                          format: int64
                        x-kubernetes-list-type: atomic
                      seLinuxOptions:
                        description: 'Refused: see `pods.seLinuxOptions`.'
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                    x-kubernetes-validations:
                    - rule: '!has(self.runAsUser) && !has(self.runAsGroup) && !has(self.fsGroup) && !has(self.runAsNonRoot)'
                      message: 'leave runAsUser, runAsGroup, fsGroup and runAsNonRoot out: every pod must read what the others
                        have written, so all have one id for user and group, never root''s; write it in pods.runAsUser'
                    - rule: '!has(self.supplementalGroups) && !has(self.seLinuxOptions)'
                      message: 'write supplementalGroups and seLinuxOptions beside securityContext: pods.supplementalGroups,
                        pods.seLinuxOptions'
                  topologySpreadConstraints:
                    description: How nodes are spread, besides hostSpread and zoneSpread.
                    type: array
                    maxItems: 8
                    x-kubernetes-list-map-keys:
                    - topologyKey
                    x-kubernetes-list-type: map
                    items:
                      description: How evenly nodes are spread over what shares the value of a machine's label.
                      type: object
                      properties:
                        topologyKey:
                          description: Label of the Kubernetes Nodes. `topology.kubernetes.io/zone` takes the place of zoneSpread.
                          type: string
                          minLength: 1
                          maxLength: 317
                        maxSkew:
                          description: How many more nodes there may be in one than in another.
                          type: integer
                          minimum: 1
                          maximum: 9
                          format: int32
                          default: 1
                        whenUnsatisfiable:
                          description: 'DoNotSchedule: a node waits for its place. Candidates of a recovery follow their volumes
                            in any case.'
                          type: string
                          enum:
                          - DoNotSchedule
                          - ScheduleAnyway
                          default: ScheduleAnyway
                      required:
                      - topologyKey
                  hostSpread:
                    description: Whether two nodes must be, or only should be, on different machines.
                    type: string
                    enum: &id002
                    - Required
                    - Preferred
                    default: Required
                  zoneSpread:
                    description: Whether nodes must be, or only should be, spread over zones.
                    type: string
                    enum: *id002
                    default: Preferred
                x-kubernetes-validations:
                - rule: '!has(self.labels) || !self.labels.exists(k, k.startsWith(''ccf.dev/'') || k == ''app.kubernetes.io/name''
                    || k == ''app.kubernetes.io/managed-by'')'
                  message: 'labels that begin with ccf.dev/, app.kubernetes.io/name and app.kubernetes.io/managed-by are the
                    operator''s, which finds its pods by them: choose a key of your own, for example example.com/team'
                - rule: '!has(self.annotations) || !self.annotations.exists(k, k.startsWith(''ccf.dev/''))'
                  message: 'annotations that begin with ccf.dev/ are the operator''s: choose a key of your own, for example
                    example.com/team'
              logLevel:
                description: How much a CCF node logs.
                type: string
                enum:
                - Trace
                - Debug
                - Info
                - Fail
                - Fatal
                default: Info
              logFormat:
                description: Whether a CCF node logs text, or JSON lines.
                type: string
                enum:
                - Text
                - Json
                default: Text
              network:
                description: 'Refused: nodes find each other by names and ports that the operator makes; limits of the clients''
                  interface are in `clientInterface`.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
              sealingRecovery:
                description: 'Refused: the operator chooses what is recovered: nodes that choose by themselves can choose
                  a ledger that lacks what others have committed.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
              nodeCertificate:
                description: 'Refused: its keys are in `certificates`, beside those of the service''s.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
              nodeDataJsonFile:
                description: 'Refused: it names the pod.'
                type: string
              nodeClientInterface:
                description: 'Refused: a pod has one network interface.'
                type: string
              pendingNodeTimeout:
                description: 'Refused: it is always 0s, because otherwise each join retry grows the ledger.'
                type: string
              nodeToNode:
                description: 'Refused: `memory.maxMsgSize` sets it in every supported release.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
              observability:
                description: 'Refused: the export of traces is experimental, and it is neither encrypted nor authenticated.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
              filesCleanup:
                description: 'Refused: what no recovery needs is removed once the ledger is verified: `storage.retention`,
                  `snapshots.keep`.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
              outputFiles:
                description: 'Refused: they are on the volume, or not needed.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
              logging:
                description: 'Refused: the level is an argument, `logLevel`; the format is `logFormat`.'
                type: object
                x-kubernetes-preserve-unknown-fields: true
            required:
            - constitution
            - image
            - members
            x-kubernetes-validations:
            - rule: self.members.exists(m, (has(m.encryptionPublicKey) && (!has(m.recoveryRole) || m.recoveryRole == 'Participant'))
                || (has(m.encryptionPublicKey) && has(m.recoveryRole) && m.recoveryRole == 'Owner'))
              message: 'no member could ever recover the service, and CCF would not open it: give at least one member an encryptionPublicKey
                (and not the recoveryRole NonParticipant)'
            - rule: '!has(self.recoveryThreshold) || self.recoveryThreshold <= self.members.filter(m, has(m.encryptionPublicKey)
                && (!has(m.recoveryRole) || m.recoveryRole == ''Participant'')).size() || (self.recoveryThreshold == 1 &&
                self.members.exists(m, has(m.encryptionPublicKey) && has(m.recoveryRole) && m.recoveryRole == ''Owner''))'
              message: 'recoveryThreshold is more than the members who hold a recovery share: lower it, or give more members
                an encryptionPublicKey'
            - rule: '!has(self.serviceConfiguration) || !has(self.serviceConfiguration.maximumNodeCertificateValidityDays)
                || self.certificates.nodeValidityDays <= self.serviceConfiguration.maximumNodeCertificateValidityDays'
              message: 'certificates.nodeValidityDays is more than serviceConfiguration.maximumNodeCertificateValidityDays
                allows: lower it, or allow more'
            - rule: '!has(self.serviceConfiguration) || !has(self.serviceConfiguration.maximumServiceCertificateValidityDays)
                || self.certificates.serviceValidityDays <= self.serviceConfiguration.maximumServiceCertificateValidityDays'
              message: 'certificates.serviceValidityDays is more than serviceConfiguration.maximumServiceCertificateValidityDays
                allows: lower it, or allow more'
            - rule: '!has(self.network)'
              message: 'leave network out: nodes find each other by names and ports that the operator makes; limits of the
                clients'' interface are in `clientInterface`'
            - rule: '!has(self.sealingRecovery)'
              message: 'leave sealingRecovery out: the operator chooses what is recovered: nodes that choose by themselves
                can choose a ledger that lacks what others have committed'
            - rule: '!has(self.nodeCertificate)'
              message: 'leave nodeCertificate out: its keys are in `certificates`, beside those of the service''s'
            - rule: '!has(self.nodeDataJsonFile)'
              message: 'leave nodeDataJsonFile out: it names the pod'
            - rule: '!has(self.nodeClientInterface)'
              message: 'leave nodeClientInterface out: a pod has one network interface'
            - rule: '!has(self.pendingNodeTimeout)'
              message: 'leave pendingNodeTimeout out: it is always 0s, because otherwise each join retry grows the ledger'
            - rule: '!has(self.nodeToNode)'
              message: 'leave nodeToNode out: `memory.maxMsgSize` sets it in every supported release'
            - rule: '!has(self.observability)'
              message: 'leave observability out: the export of traces is experimental, and it is neither encrypted nor authenticated'
            - rule: '!has(self.filesCleanup)'
              message: 'leave filesCleanup out: what no recovery needs is removed once the ledger is verified: `storage.retention`,
                `snapshots.keep`'
            - rule: '!has(self.outputFiles)'
              message: 'leave outputFiles out: they are on the volume, or not needed'
            - rule: '!has(self.logging)'
              message: 'leave logging out: the level is an argument, `logLevel`; the format is `logFormat`'
          status:
            description: The status of a CCFNetwork. A field whose description starts with "Internal:" is the operator's bookkeeping.
              Do not rely on it in scripts or alerts.
            type: object
            properties:
              observedGeneration:
                description: The generation of the spec this is about.
                type: integer
                format: int64
              phase:
                description: Where the network is in its life.
                type: string
                enum:
                - Creating
                - AwaitingOpen
                - Running
                - Degraded
                - Recovering
                - AwaitingMembers
                - Blocked
                - Deleting
              phaseSince:
                description: Since when.
                type: string
                format: date-time
              reason:
                description: Why it is there, in one CamelCase word.
                type: string
              message:
                description: The same in a sentence.
                type: string
              nextStep:
                description: What a person must do next, if anything.
                type: string
              requiredAction:
                description: The same for programs; absent while nobody has to do anything.
                type: object
                properties:
                  actor:
                    description: 'Who must act: the members, or a person who looks after the network.'
                    type: string
                    enum:
                    - Members
                    - Person
                  kind:
                    description: 'What is asked for. AllowCode: propose and vote to allow the code of new nodes; EndRollout:
                      correct the spec, or go back to the image of before; Decide: make a CCFRecoveryDecision; FixInputs:
                      correct the spec or what it refers to; FixNetwork: let the operator and the nodes reach one another;
                      ReleaseMachines: find out whether the machines of silent nodes still run, and say it of those that are
                      gone for good; EndNodes: delete their pods; KeepVolumes: stop volumes from being taken away, or give
                      them back; RemoveObstacle: do something about the first of status.obstacles; FreeNames: delete or rename
                      what has the names that the network needs; RestoreStatus: put a newer copy of the status back; RecreateNetwork:
                      delete the network and create it again.'
                    type: string
                    enum:
                    - OpenService
                    - AcceptService
                    - SubmitShares
                    - TrustOrRemoveNodes
                    - VoteOnProposal
                    - AllowCode
                    - EndRollout
                    - Decide
                    - FixInputs
                    - FixNetwork
                    - ReleaseMachines
                    - EndNodes
                    - KeepVolumes
                    - RemoveObstacle
                    - FreeNames
                    - RestoreStatus
                    - RecreateNetwork
                    - Other
                  targets:
                    description: 'What it is about, where that has names: nodes, other objects as `Kind name`, or a proposal.'
                    type: array
                    items:
                      type: string
                    x-kubernetes-list-type: atomic
                  errno:
                    description: 'With RemoveObstacle, of a volume that is full or too full: `ENOSPC`.'
                    type: string
                  missingBytes:
                    description: 'With RemoveObstacle, of a volume that is too full: how many bytes more must be free.'
                    type: integer
                    format: int64
                  decision:
                    description: 'With Decide: what `command` decides.'
                    type: string
                    enum:
                    - Approve
                    - Abort
                    - Resume
                    - Exclude
                    - Pin
                    - Adopt
                    - Ignore
                    - Start
                  command:
                    description: A complete command for it, where there is one. `nextStep` has the others, and what to know
                      before one is used.
                    type: string
                required:
                - actor
                - kind
              conditions:
                description: Ready, QuorumHealthy, Recoverable, LedgersIntact, RecoveryInProgress, GovernanceRequired, ServiceIdentityChanged,
                  CertificatesExpiring, VolumeFilling, VolumesExpanding, VersionOutdated, Progressing, Reconciling, Stalled;
                  OperatorMemberUsable where the spec names such a member.
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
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
              obstacles:
                description: What the API server, the scheduler, a kubelet, CCF or the network says is in the way; each is
                  gone when it has healed.
                type: array
                items:
                  description: Something that keeps the network from what it should be, in the words of whoever says so.
                  type: object
                  properties:
                    source:
                      description: Who says so.
                      type: string
                      enum:
                      - APIServer
                      - Storage
                      - Scheduler
                      - Kubelet
                      - CCF
                      - Network
                    object:
                      description: What it is about, as `Kind name`.
                      type: string
                    reason:
                      description: One CamelCase word that says what is in the way.
                      type: string
                    message:
                      description: The words of the source, shortened.
                      type: string
                    culprit:
                      description: The machine or container in the way, where it is one.
                      type: string
                    missingBytes:
                      description: 'Of a volume that is too full: how many bytes more must be free, where that is known.'
                      type: integer
                      format: int64
                    since:
                      description: Since when it stands.
                      type: string
                      format: date-time
                  required:
                  - object
                  - reason
                  - since
                  - source
                x-kubernetes-list-type: atomic
              unexpectedAnswers:
                description: Current answers of CCF nodes that the operator cannot use, at most three for each node. After
                  one minute, the node also appears in `obstacles`.
                type: array
                items:
                  description: An answer of a CCF node that the operator cannot use, and that is not normal for the node's
                    situation.
                  type: object
                  properties:
                    node:
                      description: Name of the node and its pod.
                      type: string
                    endpoint:
                      description: Method and path of the request, such as `GET /node/state`.
                      type: string
                    statusCode:
                      description: HTTP status code. Absent if the node did not respond.
                      type: integer
                      format: int64
                    code:
                      description: CCF's error code, such as `FrontendNotOpen`, if there is one.
                      type: string
                    message:
                      description: CCF's message, or why the operator cannot use the answer. Shortened.
                      type: string
                    since:
                      description: Since when the node has answered unexpectedly, on any endpoint.
                      type: string
                      format: date-time
                  required:
                  - endpoint
                  - node
                  - since
                x-kubernetes-list-type: atomic
              deletion:
                description: What is being taken away underneath the network, or is gone, while it needs that.
                type: object
                properties:
                  reason:
                    description: 'What is gravest of it: the reason of condition Recoverable.'
                    type: string
                    enum:
                    - NamespaceTerminating
                    - ClaimsTerminating
                    - VolumesTerminating
                    - ClaimsReplaced
                    - VolumesMissing
                    - MachinesTerminating
                    - Other
                  objects:
                    description: Names of all that goes or is gone, and of the volumes that go along.
                    type: array
                    items:
                      type: string
                    x-kubernetes-list-type: atomic
                required:
                - objects
                - reason
              nodesTotal:
                description: Nodes that run or are being started (for the scale subresource).
                type: integer
                format: int64
              readyNodes:
                description: Nodes that serve clients / nodes wanted.
                type: string
              selector:
                description: Label selector of the network's pods (for the scale subresource).
                type: string
              recoveries:
                description: Disaster recoveries this network has come through.
                type: integer
                format: int64
              ccf:
                description: The CCF that it runs; absent while nobody knows which.
                type: object
                properties:
                  version:
                    description: 'Such as 7.0.22: the oldest that a node tells which has not ended; while none does, that
                      of the image which new nodes are made of. Of each node: `nodes[].ccfVersion`.'
                    type: string
                required:
                - version
              service:
                description: The CCF service.
                type: object
                properties:
                  status:
                    description: Service status in CCF's words.
                    type: string
                  certificate:
                    description: PEM of the current service certificate.
                    type: string
                  publicKey:
                    description: SHA-256 of the service's public key (DER), hex.
                    type: string
                  firstPublicKey:
                    description: 'The same of the service that began the ledger: it stays through all recoveries and restores.
                      Absent before the first of them, and where it is not known.'
                    type: string
                  previousCertificate:
                    description: PEM of the service certificate before the last recovery.
                    type: string
                  overlapEnded:
                    description: 'Internal: Whether clients are not told any more to trust the previous certificate, too.'
                    type: boolean
                  recoveryCount:
                    description: CCF's own count of recoveries.
                    type: integer
                    format: int64
                  createTxID:
                    description: TxID the service was created at.
                    type: string
                  openedAt:
                    description: When it was first seen open.
                    type: string
                    format: date-time
                  versions:
                    description: Versions of CCF that have written its ledger; absent where no node has told its version.
                    type: object
                    properties:
                      oldest:
                        description: The oldest.
                        type: string
                      newest:
                        description: 'The newest: no node of an older major version recovers the ledger.'
                        type: string
                      running:
                        description: The oldest of the trusted nodes that answered last.
                        type: string
                      runningSince:
                        description: 'Internal: Seqno after which no older one has written.'
                        type: integer
                        format: int64
                    required:
                    - newest
                    - oldest
                    - running
                  adoptedFrom:
                    description: UIDs of the CCFNetworks from whose volumes, or backups, it goes on.
                    type: array
                    items:
                      type: string
                    x-kubernetes-list-type: atomic
                  approvedLoss:
                    description: 'What a person has approved to be missing from it, where that is so: views and TxIDs of the
                      lost range may then be used again, with other content.'
                    type: string
              quorum:
                description: The verdict about quorum.
                type: object
                properties:
                  verdict:
                    description: What the observations prove.
                    type: string
                    enum:
                    - Unknown
                    - Healthy
                    - Degraded
                    - Suspected
                    - Lost
                  since:
                    description: Since when.
                    type: string
                    format: date-time
                  unseenSince:
                    description: Since when no quorum has been seen.
                    type: string
                    format: date-time
                  message:
                    description: The verdict in a sentence.
                    type: string
                  evidence:
                    description: What it rests on.
                    type: array
                    items:
                      description: What was observed of one node of the configuration.
                      type: object
                      properties:
                        node:
                          description: Name of the node, or its CCF node id where the name is not known.
                          type: string
                        state:
                          description: How it takes part in the service. Absent where an earlier operator has written this.
                          type: string
                          enum: &id003
                          - Primary
                          - Backup
                          - NoPrimary
                          - NotJoined
                          - Silent
                          - NotReported
                          - Ended
                          - NoRecord
                          - Other
                        primary:
                          description: CCF node id of the node that it takes for the primary.
                          type: string
                        observation:
                          description: The same in words, with what is known of it.
                          type: string
                        at:
                          description: Since when.
                          type: string
                          format: date-time
                        detail:
                          description: What else is known, where it does not answer.
                          type: string
                        seen:
                          description: 'Deprecated: use `observation`. It has the same value.'
                          type: string
                      required:
                      - at
                      - node
                    x-kubernetes-list-type: atomic
              governance:
                description: What the members have done; only while something is awaited of them.
                type: object
                properties:
                  service:
                    description: SHA-256 of the public key of the service they are members of.
                    type: string
                  recoveryThreshold:
                    description: How many recovery shares are needed.
                    type: integer
                    format: int64
                  members:
                    description: The members.
                    type: object
                    properties:
                      active:
                        description: How many have acknowledged the service's state, and can propose and vote.
                        type: integer
                        format: int64
                      total:
                        description: How many there are.
                        type: integer
                        format: int64
                      notActive:
                        description: Those that have not.
                        type: array
                        items:
                          type: string
                        x-kubernetes-list-type: atomic
                      recovery:
                        description: Active members that have a recovery share.
                        type: array
                        items:
                          type: string
                        x-kubernetes-list-type: atomic
                    required:
                    - active
                    - total
                  openProposals:
                    description: How many proposals are open.
                    type: integer
                    format: int64
                  proposals:
                    description: Open proposals, first those that open the service; at most ten.
                    type: array
                    items:
                      description: A proposal of a member that is open.
                      type: object
                      properties:
                        id:
                          description: CCF's id of the proposal.
                          type: string
                        state:
                          description: 'Its state in CCF''s words: Open.'
                          type: string
                        actions:
                          description: What it would do, one sentence for each action.
                          type: array
                          items:
                            type: string
                          x-kubernetes-list-type: atomic
                        opens:
                          description: Whether it would open the very service that the operator offers.
                          type: boolean
                        proposer:
                          description: 'Who made it: name of the member where the spec has it, else its id, shortened.'
                          type: string
                        ballots:
                          description: Members whose ballots are in.
                          type: array
                          items:
                            type: string
                          x-kubernetes-list-type: atomic
                        missing:
                          description: Active members whose ballots are not in.
                          type: array
                          items:
                            type: string
                          x-kubernetes-list-type: atomic
                      required:
                      - actions
                      - id
                      - proposer
                      - state
                    x-kubernetes-list-type: atomic
                  shares:
                    description: Recovery shares; only while the service waits for them.
                    type: object
                    properties:
                      submitted:
                        description: How many are in, by the last report.
                        type: integer
                        format: int64
                      threshold:
                        description: How many are needed.
                        type: integer
                        format: int64
                      reportedBy:
                        description: Members who have reported that theirs are in.
                        type: array
                        items:
                          type: string
                        x-kubernetes-list-type: atomic
                      at:
                        description: When the last report was made.
                        type: string
                        format: date-time
                required:
                - members
                - service
              highWaterMark:
                description: Greatest committed TxID seen.
                type: object
                properties:
                  txID:
                    description: view.seqno
                    type: string
                  service:
                    description: Public key of the service it belongs to.
                    type: string
                  seenAt:
                    description: When it was seen.
                    type: string
                    format: date-time
                required:
                - seenAt
                - service
                - txID
              configuration:
                description: Last committed consensus configuration.
                type: object
                properties:
                  seqno:
                    description: Where in the ledger it was set.
                    type: integer
                    format: int64
                  nodes:
                    description: CCF node ids.
                    type: array
                    items:
                      type: string
                    x-kubernetes-list-type: atomic
                  pending:
                    description: Configurations that were set after it and had not committed when last seen.
                    type: array
                    items:
                      type: array
                      items:
                        type: string
                      x-kubernetes-list-type: atomic
                    x-kubernetes-list-type: atomic
                  service:
                    description: Public key of the service it belongs to.
                    type: string
                  seenAt:
                    description: When this configuration was first seen.
                    type: string
                    format: date-time
                required:
                - nodes
                - seenAt
                - seqno
                - service
              counters:
                description: 'Internal: Numbers that only grow.'
                type: object
                properties:
                  nextNode:
                    description: 'Internal: Number of the next node.'
                    type: integer
                    format: int64
                  nextVolume:
                    description: 'Internal: Number of the next volume.'
                    type: integer
                    format: int64
                  nextAttempt:
                    description: 'Internal: Number of the next attempt.'
                    type: integer
                    format: int64
              runAsUser:
                description: 'User that the files on the volumes belong to: pods run as that, whatever the spec says by now.'
                type: integer
                format: int64
              nodes:
                description: The network's nodes.
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
                items:
                  description: 'One CCF node: one pod, one process, one node id.'
                  type: object
                  properties:
                    name:
                      description: Name of the node, its pod and its configuration ConfigMap.
                      type: string
                    volume:
                      description: Name of the PersistentVolumeClaim that holds its ledger.
                      type: string
                    generation:
                      description: The generation of the volume it writes.
                      type: integer
                      format: int64
                    command:
                      description: How it was started.
                      type: string
                      enum:
                      - Start
                      - Join
                      - Recover
                    attempt:
                      description: The attempt it was created for.
                      type: integer
                      format: int64
                    joinTarget:
                      description: 'Internal: The node it joins through.'
                      type: string
                    joinAddress:
                      description: 'Internal: host:port of the interface it joins through, fixed when it was planned.'
                      type: string
                    joinPort:
                      description: 'Port of its own interface for nodes that join and for snapshots, fixed when it was planned.
                        Absent: it has none, for an earlier operator has planned it.'
                      type: integer
                      format: int64
                    closedEndpoints:
                      description: 'Paths that it refuses at the clients'' port, fixed when it was planned. Absent: not known,
                        or none, for an earlier operator has planned it.'
                      type: array
                      items:
                        type: string
                      x-kubernetes-list-type: atomic
                    serviceCertificate:
                      description: 'Internal: PEM: of a joiner, the service it joins; of a candidate, the service it recovers.'
                      type: string
                    plannedAt:
                      description: When it was planned.
                      type: string
                      format: date-time
                    podUid:
                      description: 'Internal: UID of its pod, once created.'
                      type: string
                    machine:
                      description: Where it runs.
                      type: object
                      properties:
                        name:
                          description: Name of the Kubernetes Node.
                          type: string
                        uid:
                          description: 'Internal: UID of the Kubernetes Node.'
                          type: string
                        bootId:
                          description: 'Internal: Boot id the machine had when the pod ran on it.'
                          type: string
                      required:
                      - name
                    startedAt:
                      description: When the kubelet was first seen to report that its container `ccf` runs.
                      type: string
                      format: date-time
                    podIP:
                      description: 'Last IP address of its pod: it is asked there if its pod is rejected.'
                      type: string
                    nodeId:
                      description: 'CCF node id: SHA-256 of its public key, fixed at the first contact.'
                      type: string
                    ccfVersion:
                      description: CCF's version, as the node says.
                      type: string
                    imageVersion:
                      description: 'Internal: The version of CCF that its image was known to hold when it was planned: its
                        configuration is made for that one. Absent where nobody knew.'
                      type: string
                    snapshotIntervalMs:
                      description: 'Internal: After how many milliseconds it makes a snapshot by itself when it leads, fixed
                        when it was planned. Absent: it makes them by number of transactions only.'
                      type: integer
                      format: int64
                    leastLedgerBytes:
                      description: 'Internal: Of a joiner: how large the ledger was known to be when it was planned. It does
                        not start on a volume without room for what it lacks of that.'
                      type: integer
                      format: int64
                    certificateExpiresAt:
                      description: When the certificate it shows runs out.
                      type: string
                      format: date-time
                    joinedAt:
                      description: When it was first seen as a caught-up, trusted part of its service.
                      type: string
                      format: date-time
                    unhealthy:
                      description: What it is replaced for, if it lasts.
                      type: object
                      properties:
                        reason:
                          description: What is wrong.
                          type: string
                          enum:
                          - Lagging
                          - LedgerDamaged
                          - ClockSkewed
                          - Other
                        since:
                          description: Since when.
                          type: string
                          format: date-time
                        lag:
                          description: How many committed transactions it lacked then.
                          type: integer
                          format: int64
                      required:
                      - reason
                      - since
                    silence:
                      description: Set while its container runs and it does not answer the operator.
                      type: object
                      properties:
                        since:
                          description: Since when.
                          type: string
                          format: date-time
                        cause:
                          description: Why, as far as the connection to it tells.
                          type: string
                          enum:
                          - Refused
                          - TimedOut
                          - NoReply
                          - Unreachable
                          - NameDoesNotResolve
                          - TLS
                          - Protocol
                        address:
                          description: 'Where it is asked: IP:port.'
                          type: string
                        words:
                          description: The cause in words.
                          type: string
                        machineReady:
                          description: Whether its Kubernetes Node is Ready; absent where that cannot be read.
                          type: boolean
                      required:
                      - since
                    unregisteredSince:
                      description: 'Internal: Of a joiner that runs and answers the operator: since when the service''s primary
                        has not heard of it, so that it may not reach whom it joins through.'
                      type: string
                      format: date-time
                    rolledBackSince:
                      description: 'Of a joiner that says it has joined: since when, pass after pass, the service''s primary
                        has known nothing of it. What made it a part of the service was rolled back, and it never asks again.'
                      type: string
                      format: date-time
                    state:
                      description: 'How far its pod has come. Attaching: volumes and network are made ready; Pulling, Creating:
                        an image or a container is awaited; Staging: the init container runs; Staged: that has ended well,
                        and CCF has not started; Rejected: it is over and no container was reported to have ended.'
                      type: string
                      enum:
                      - NotCreated
                      - Unscheduled
                      - Attaching
                      - Pulling
                      - Creating
                      - Staging
                      - Staged
                      - Running
                      - Ended
                      - Rejected
                    stateSince:
                      description: Since when.
                      type: string
                      format: date-time
                    staged:
                      description: How far its init container has come, while that runs and says so.
                      type: object
                      properties:
                        done:
                          description: Bytes it has read.
                          type: integer
                          format: int64
                        total:
                          description: Bytes it has to read, as far as is known.
                          type: integer
                          format: int64
                        at:
                          description: When it was last seen to have come further.
                          type: string
                          format: date-time
                      required:
                      - at
                      - done
                      - total
                    tries:
                      description: 'Internal: How many nodes before it, in its place, never started.'
                      type: integer
                      format: int64
                    image:
                      description: Image of its container `ccf`, fixed when it was planned. Absent where an earlier operator
                        has planned it.
                      type: string
                    entrypoint:
                      description: 'Internal: Command of its container `ccf` without the operator''s arguments, fixed too.'
                      type: array
                      items:
                        type: string
                      x-kubernetes-list-type: atomic
                    specDigest:
                      description: 'Internal: Digest of all of the spec that its objects are made of: they are made of that
                        or not at all. While it has not started, it is replaced when that changes.'
                      type: string
                    revision:
                      description: 'Internal: Digest of all of the spec that nodes are replaced for, once they run, when it
                        changes.'
                      type: string
                    stageImage:
                      description: 'Internal: Image of its init container, fixed when it was planned.'
                      type: string
                    serving:
                      description: Whether it serves clients, or will once its `backfill` is over.
                      type: boolean
                    stop:
                      description: Why the operator stops it; absent while it should run. Stranded is the deprecated name
                        of RolledBack.
                      type: string
                      enum:
                      - Replaced
                      - NotStarted
                      - NotJoined
                      - TargetGone
                      - RolledBack
                      - VolumeGone
                      - PodGone
                      - PodOver
                      - NotNeeded
                      - Retired
                      - Gone
                      - Fenced
                      - Excluded
                      - Ended
                      - Loser
                      - Abandoned
                      - Superseded
                      - RecoveryStarted
                      - Deleted
                      - Other
                      - Stranded
                    history:
                      description: 'Internal: How it is spared the ledger before a snapshot. Absent: a joiner copies all of
                        the ledger.'
                      type: object
                      properties:
                        leastSnapshot:
                          description: 'Internal: Seqno before which a snapshot is not used; absent: none is.'
                          type: integer
                          format: int64
                        recentSnapshot:
                          description: 'Internal: Seqno before which a joiner uses a snapshot only if no later one can be
                            had.'
                          type: integer
                          format: int64
                        required:
                          description: 'Internal: Whether a joiner may not start before that.'
                          type: boolean
                        lineage:
                          description: 'Internal: Of a joiner: generations of its volume that hold a ledger.'
                          type: array
                          items:
                            type: integer
                            format: int64
                          x-kubernetes-list-type: atomic
                        service:
                          description: 'Internal: Public key of the service whose ledger that is; absent: of an earlier one,
                            or its candidate has not compared it, so that it counts only as far as what the joiner is sent
                            proves it.'
                          type: string
                        until:
                          description: 'Internal: The TxID up to which it is part of the ledger joined; absent: as far as
                            committed.'
                          type: string
                        joins:
                          description: 'Internal: Public key of the service joined.'
                          type: string
                        backfill:
                          description: 'Internal: Whether a joiner may start from a snapshot alone, before its volume has
                            the rest.'
                          type: boolean
                        compareMs:
                          description: 'Internal: Of a candidate: milliseconds for which files that were verified before are
                            compared before CCF starts; absent: all of them are.'
                          type: integer
                          format: int64
                    backfill:
                      description: Present while its volume may lack the ledger before its snapshot. It gets no clients then,
                        and nothing can be recovered from that volume.
                      type: object
                      properties:
                        read:
                          description: How much of it has been received and verified.
                          type: object
                          properties:
                            done:
                              description: Bytes it has read.
                              type: integer
                              format: int64
                            total:
                              description: Bytes it has to read, as far as is known.
                              type: integer
                              format: int64
                            at:
                              description: When it was last seen to have come further.
                              type: string
                              format: date-time
                          required:
                          - at
                          - done
                          - total
                        failures:
                          description: How many pods that were to copy it have failed.
                          type: integer
                          format: int64
                        failedAt:
                          description: 'Internal: When the last of these was seen to have failed.'
                          type: string
                          format: date-time
                        message:
                          description: Why it has.
                          type: string
                        noRoom:
                          description: It has failed because the volume is full, and no pod has come further since.
                          type: boolean
                        missingBytes:
                          description: How many bytes more it needed, where that is known.
                          type: integer
                          format: int64
                    startedFrom:
                      description: 'Internal: Of a first node: digest of the spec and the files it was started from. Another
                        one is started only when they have changed.'
                      type: string
                    ended:
                      description: The proof of its end.
                      type: object
                      properties:
                        evidence:
                          description: What proves it.
                          type: string
                          enum:
                          - ContainerTerminated
                          - NeverStarted
                          - MachineOutOfService
                          - MachineDeleted
                        at:
                          description: When the proof was seen.
                          type: string
                          format: date-time
                        exitCode:
                          description: Exit code of the container `ccf`.
                          type: integer
                          format: int64
                        reason:
                          description: Reason the kubelet gave, or the same as `neverRan`.
                          type: string
                        neverRan:
                          description: Why the node never ran, where the operator has found that out by itself.
                          type: string
                          enum:
                          - StageFailed
                          - NeverCreated
                          - NeverBound
                        message:
                          description: The end of what the container said.
                          type: string
                        disruption:
                          description: 'Why Kubernetes has ended its pod: the reason of the pod''s condition `DisruptionTarget`,
                            such as `EvictionByEvictionAPI` or `PreemptionByScheduler`.'
                          type: string
                        diskKept:
                          description: Whether the machine was seen to go on running (same boot id) when the process had ended,
                            so that what the process had written is on the disk.
                          type: boolean
                        outOfMemory:
                          description: Whether its container was killed, for it needed more memory than its limit.
                          type: boolean
                        unseen:
                          description: 'Internal: Whether a node that was never seen to start may have run all the same, for
                            the operator was away.'
                          type: boolean
                      required:
                      - at
                      - evidence
                    aliveEvidence:
                      description: What has shown that it still runs though somebody had said that it does not. Word of its
                        machine is not taken until it has been withdrawn and is given anew, or a person ends the attempt.
                      type: string
                    released:
                      description: 'Internal: Its end is recorded and the pod''s finalizer has been removed.'
                      type: boolean
                    note:
                      description: What a person should know about it.
                      type: string
                    fit:
                      description: 'Deprecated: use `serving`. It has the same value.'
                      type: boolean
                    strandedSince:
                      description: 'Deprecated: use `rolledBackSince`. It has the same value.'
                      type: string
                      format: date-time
                    lives:
                      description: 'Deprecated: use `aliveEvidence`. The operator does not write it.'
                      type: string
                    madeOf:
                      description: 'Deprecated: use `specDigest`. The operator does not write it.'
                      type: string
                  required:
                  - command
                  - generation
                  - name
                  - plannedAt
                  - volume
              volumes:
                description: The network's volumes.
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
                items:
                  description: 'One volume: a claim whose generations hold ledgers.'
                  type: object
                  properties:
                    name:
                      description: Name of the PersistentVolumeClaim.
                      type: string
                    uid:
                      description: 'Internal: UID of the claim, once seen.'
                      type: string
                    lineage:
                      description: The generations that together hold the ledger of the last open service on this volume.
                      type: array
                      items:
                        type: integer
                        format: int64
                      x-kubernetes-list-type: atomic
                    service:
                      description: Public key of the open service the lineage last belonged to.
                      type: string
                    nextGeneration:
                      description: The generation the next node on this volume writes.
                      type: integer
                      format: int64
                    doubtful:
                      description: 'Internal: Generations of failed attempts whose service members may have opened without
                        having been asked.'
                      type: array
                      items:
                        type: integer
                        format: int64
                      x-kubernetes-list-type: atomic
                    removed:
                      description: Generations whose files were removed, by `spec.storage.retention`; the newest 64.
                      type: array
                      items:
                        type: integer
                        format: int64
                      x-kubernetes-list-type: atomic
                    claimed:
                      description: 'Internal: Generations that `stage` has found to be claimed by nodes that this status knows
                        nothing of.'
                      type: array
                      items:
                        description: 'Internal: A generation that a node has claimed which this status knows nothing of.'
                        type: object
                        properties:
                          generation:
                            description: 'Internal: Its number.'
                            type: integer
                            format: int64
                          node:
                            description: 'Internal: The node that has claimed it, as its manifest says.'
                            type: string
                          recoveries:
                            description: 'Internal: How many recoveries the service has come through at most whose ledger
                              it may hold; absent: it is not known.'
                            type: integer
                            format: int64
                        required:
                        - generation
                      x-kubernetes-list-type: atomic
                    storageClass:
                      description: 'The storage class that the spec named when it was made, or found; empty: none.'
                      type: string
                    setAside:
                      description: Why no new joiner is given it, where none is.
                      type: string
                    newerLayout:
                      description: The layout version that a node found on the volume, if the operator did not support it.
                        The operator does not change or reuse such a volume.
                      type: integer
                      format: int64
                    unstarted:
                      description: 'Internal: How many nodes in a row never started on it.'
                      type: integer
                      format: int64
                    storage:
                      description: 'Internal: Digest of the spec''s storage that its claim is made of.'
                      type: string
                    machine:
                      description: The Kubernetes Node on which it was last used.
                      type: string
                    check:
                      description: What its last scrubbing has found.
                      type: object
                      properties:
                        at:
                          description: When it ended.
                          type: string
                          format: date-time
                        generation:
                          description: 'Internal: The generation whose node wrote the ledger meanwhile.'
                          type: integer
                          format: int64
                        withoutNode:
                          description: 'True: no node ran on the volume, and `generation` is the last of its lineage.'
                          type: boolean
                        wholeAt:
                          description: When the ledger was last read from its first entry on, and not from where it had been.
                          type: string
                          format: date-time
                        committed:
                          description: 'Internal: TxID that was committed by then.'
                          type: string
                        upTo:
                          description: TxID up to which the ledger was found whole.
                          type: string
                        earlierUpTo:
                          description: TxID up to which it was found whole before, where that was farther.
                          type: string
                        damage:
                          description: 'What is damaged or missing; absent: nothing.'
                          type: string
                        problem:
                          description: Why it could not be read, where it could not.
                          type: string
                        failure:
                          description: Of which kind that problem is.
                          type: string
                          enum:
                          - DiskError
                          - Other
                        snapshots:
                          description: How many snapshots there are.
                          type: integer
                          format: int64
                        newestSnapshot:
                          description: Seqno of the newest snapshot that the ledger proves.
                          type: integer
                          format: int64
                        snapshotBytes:
                          description: Size of the newest snapshot, proven or not.
                          type: integer
                          format: int64
                        provenSnapshots:
                          description: Seqnos of the snapshots that the ledger proves, the newest eight at most.
                          type: array
                          items:
                            type: integer
                            format: int64
                          x-kubernetes-list-type: atomic
                        unprovenSnapshots:
                          description: 'The same of those that its committed files do not prove: damaged, of another branch,
                            or too new.'
                          type: array
                          items:
                            type: integer
                            format: int64
                          x-kubernetes-list-type: atomic
                        generationsWithSnapshots:
                          description: Earlier generations, not of this ledger, in which snapshots are left; the oldest 64.
                          type: array
                          items:
                            type: integer
                            format: int64
                          x-kubernetes-list-type: atomic
                        clockSkewSeconds:
                          description: How far the clock of its machine was ahead, or behind; absent below five minutes.
                          type: integer
                          format: int64
                        ledgerBytes:
                          description: Size of the ledger's committed files.
                          type: integer
                          format: int64
                        freeBytes:
                          description: Room that was left on the volume.
                          type: integer
                          format: int64
                        sizeBytes:
                          description: Size of the volume.
                          type: integer
                          format: int64
                        capacity:
                          description: 'Internal: Size that its claim had then, in Kubernetes'' words.'
                          type: string
                      required:
                      - at
                      - generation
                    room:
                      description: The room that its last node found on it.
                      type: object
                      properties:
                        at:
                          description: When that was seen.
                          type: string
                          format: date-time
                        generation:
                          description: 'Internal: The generation of that node.'
                          type: integer
                          format: int64
                        ledgerBytes:
                          description: Size of the ledger that the node began with.
                          type: integer
                          format: int64
                        freeBytes:
                          description: Room that was left; absent where the volume does not tell.
                          type: integer
                          format: int64
                        capacity:
                          description: 'Internal: Size that its claim had then, in Kubernetes'' words.'
                          type: string
                      required:
                      - at
                      - generation
                      - ledgerBytes
                    note:
                      description: What a person should know about it.
                      type: string
                    persistentVolume:
                      description: Name of the PersistentVolume that the claim is or was bound to.
                      type: string
                    persistentVolumeUid:
                      description: 'Internal: UID of that PersistentVolume.'
                      type: string
                    retainedSince:
                      description: 'Internal: Since when it is seen, of a claim that is being deleted, that its volume will
                        stay.'
                      type: string
                      format: date-time
                  required:
                  - name
              images:
                description: The images that the spec and the nodes on record name, and the version of CCF in each.
                type: array
                x-kubernetes-list-map-keys:
                - image
                x-kubernetes-list-type: map
                items:
                  description: An image, and the version of CCF in it. Without `version` and `problem` it is being found out.
                  type: object
                  properties:
                    image:
                      description: The image, as the spec names it.
                      type: string
                    digest:
                      description: Digest of the image that was asked, where it is known.
                      type: string
                    version:
                      description: The version of CCF that it holds, such as 7.0.22.
                      type: string
                    at:
                      description: When that was found out; without `version`, since when it is asked for.
                      type: string
                      format: date-time
                    otherDigests:
                      description: 'Internal: Other digests that pods of nodes have shown, and for which it was asked again.'
                      type: array
                      items:
                        type: string
                      x-kubernetes-list-type: atomic
                    askedAgainAt:
                      description: 'Internal: Since when it is asked again, for its tag may have moved; `version` holds meanwhile.'
                      type: string
                      format: date-time
                    previousVersion:
                      description: 'Internal: What it held before its tag moved, until all nodes of it tell what it holds
                        now.'
                      type: string
                    problem:
                      description: 'Why it could not be found out. NotStarted: the pod that asks the image does not start;
                        NotRead: what it said could not be read; SaysNothing: it does not say.'
                      type: string
                      enum:
                      - NotStarted
                      - NotRead
                      - SaysNothing
                      - Other
                    detail:
                      description: The same in the words of whoever says so.
                      type: string
                  required:
                  - at
                  - image
              unusedClaims:
                description: Claims that nobody uses any more, as those of joiners that never started.
                type: object
                properties:
                  names:
                    description: Names of the PersistentVolumeClaims.
                    type: array
                    items:
                      type: string
                    x-kubernetes-list-type: atomic
                  command:
                    description: The command that removes them; the operator never does.
                    type: string
                required:
                - command
                - names
              recoveryToken:
                description: What a CCFRecoveryDecision that starts a recovery of the open service must name, good for one.
                type: string
              start:
                description: A recovery that a person has started and whose attempt has not begun yet.
                type: object
                properties:
                  token:
                    description: 'What a CCFRecoveryDecision that calls it off must name: that of the attempt.'
                    type: string
                  attempt:
                    description: Number of the attempt that it begins.
                    type: integer
                    format: int64
                  decision:
                    description: Name of the CCFRecoveryDecision.
                    type: string
                  at:
                    description: When.
                    type: string
                    format: date-time
                  reason:
                    description: Why, in its author's words.
                    type: string
                  endingSince:
                    description: Since when the service's nodes are being ended; it can be called off before that.
                    type: string
                    format: date-time
                required:
                - at
                - attempt
                - decision
                - token
              attempt:
                description: The disaster recovery in progress.
                type: object
                properties:
                  baseService:
                    description: Public key of the service being recovered.
                    type: string
                  baseCertificate:
                    description: 'Internal: PEM of the certificate of the service being recovered.'
                    type: string
                  baseRecoveryCount:
                    description: 'Internal: Its recovery count.'
                    type: integer
                    format: int64
                  baseHighWaterMark:
                    description: Its high-water mark.
                    type: string
                  baseAttempt:
                    description: 'The attempt that had recovered that service, where the members may have opened it unseen:
                      it is one of `status.priorNetworks`.'
                    type: integer
                    format: int64
                  configuration:
                    description: 'Its committed configuration: CCF node ids.'
                    type: array
                    items:
                      type: string
                    x-kubernetes-list-type: atomic
                  configurationSeqno:
                    description: 'Internal: Where in the ledger that configuration was set.'
                    type: integer
                    format: int64
                  pending:
                    description: 'Internal: Configurations that may have replaced it when the loss was proven.'
                    type: array
                    items:
                      type: array
                      items:
                        type: string
                      x-kubernetes-list-type: atomic
                    x-kubernetes-list-type: atomic
                  nodeVolumes:
                    description: Volume of each node id of the configuration, as known when it began.
                    type: object
                    additionalProperties:
                      type: string
                  candidates:
                    description: One per surviving volume.
                    type: array
                    items:
                      description: A `Recover` node on a surviving volume.
                      type: object
                      properties:
                        volume:
                          description: The volume.
                          type: string
                        claimUid:
                          description: 'Internal: UID of the claim when the attempt began.'
                          type: string
                        lineage:
                          description: 'Internal: The generations it recovers from.'
                          type: array
                          items:
                            type: integer
                            format: int64
                          x-kubernetes-list-type: atomic
                        doubtful:
                          description: 'Internal: Generations of failed attempts that are looked at, for they may hold a service
                            that was opened.'
                          type: array
                          items:
                            type: integer
                            format: int64
                          x-kubernetes-list-type: atomic
                        generation:
                          description: 'Internal: The generation it writes, once its volume is fenced.'
                          type: integer
                          format: int64
                        node:
                          description: The node started for it, once its volume is fenced.
                          type: string
                        createdAt:
                          description: When its volume was fenced and its pod wanted.
                          type: string
                          format: date-time
                        startedAt:
                          description: When its container started.
                          type: string
                          format: date-time
                        progress:
                          description: The last signed seqno it reported while reading. CCF 7.0.12 and later report none.
                          type: integer
                          format: int64
                        progressAt:
                          description: 'Internal: When that seqno last grew, or when a node that reports none last answered
                            during its replay.'
                          type: string
                          format: date-time
                        stage:
                          description: 'How far it has come: as its node''s state; Reading: CCF reads the ledger; Done: there
                            is a result.'
                          type: string
                          enum:
                          - Fencing
                          - Refused
                          - NotCreated
                          - Unscheduled
                          - Attaching
                          - Pulling
                          - Creating
                          - Staging
                          - Staged
                          - Reading
                          - Done
                        read:
                          description: How far its init container has come, while that reads the ledger.
                          type: object
                          properties:
                            done:
                              description: Bytes it has read.
                              type: integer
                              format: int64
                            total:
                              description: Bytes it has to read, as far as is known.
                              type: integer
                              format: int64
                            at:
                              description: When it was last seen to have come further.
                              type: string
                              format: date-time
                          required:
                          - at
                          - done
                          - total
                        result:
                          description: 'What became of it. Surpassed is not stored, because older plugins reject it: once
                            the attempt has a winner, a candidate in the stage Done without a result is Surpassed.'
                          type: string
                          enum:
                          - Recovered
                          - Empty
                          - Damaged
                          - WrongService
                          - Unreachable
                          - TimedOut
                          - Excluded
                          - Surpassed
                        txID:
                          description: TxID (view.seqno) up to which its ledger was recovered; of one that is Surpassed, verified.
                          type: string
                        detail:
                          description: Why, where the result is not Recovered; where there is none yet, what is in the way.
                          type: string
                        createTxID:
                          description: 'Internal: TxID its service was created at.'
                          type: string
                        serviceCertificate:
                          description: 'Internal: PEM of the service it made.'
                          type: string
                        serviceKey:
                          description: 'Internal: SHA-256 of that service''s public key.'
                          type: string
                        silentSince:
                          description: 'Internal: Since when it has not answered, where it had recovered before.'
                          type: string
                          format: date-time
                        tries:
                          description: 'Internal: How many of its nodes were ended by something else than the ledger.'
                          type: integer
                          format: int64
                        aborts:
                          description: How many times CCF has aborted since the volume was last found full. A ledger that
                            passes verification counts as Damaged only after three aborts.
                          type: integer
                          format: int64
                        outOfMemory:
                          description: Whether the last of these needed more memory than its limit.
                          type: boolean
                        missingBytes:
                          description: How many bytes more must be free on its volume for a node to start, where it was too
                            full for the last.
                          type: integer
                          format: int64
                        retryAt:
                          description: 'Internal: When its next node may start, after such an end.'
                          type: string
                          format: date-time
                        unstarted:
                          description: 'Internal: How many of its nodes in a row never started.'
                          type: integer
                          format: int64
                        specDigest:
                          description: 'Internal: Digest of all of the spec that its last node''s objects were made of.'
                          type: string
                        survey:
                          description: What was found on the volume before it started.
                          type: object
                          properties:
                            lastSigned:
                              description: TxID of the last signature found.
                              type: string
                            serviceKey:
                              description: Public key of the service whose ledger it is.
                              type: string
                            sound:
                              description: Whether the ledger looked whole.
                              type: boolean
                            problems:
                              description: What looked wrong.
                              type: array
                              items:
                                type: string
                              x-kubernetes-list-type: atomic
                            configurations:
                              description: 'Internal: The last consensus configurations found in the public ledger, oldest
                                first.'
                              type: array
                              items:
                                type: array
                                items:
                                  type: string
                                x-kubernetes-list-type: atomic
                              x-kubernetes-list-type: atomic
                            configurationSeqnos:
                              description: 'Internal: Where each configuration was set.'
                              type: array
                              items:
                                type: integer
                                format: int64
                              x-kubernetes-list-type: atomic
                            opened:
                              description: Whether the ledger shows that its service was open, so that clients may have used
                                it.
                              type: boolean
                            openedLater:
                              description: 'Internal: Public keys of later services that generations beside the ledger show
                                to have been opened.'
                              type: array
                              items:
                                type: string
                              x-kubernetes-list-type: atomic
                            doubts:
                              description: 'Internal: Generations beside the ledger that may hold a later service that was
                                opened; one sentence each.'
                              type: array
                              items:
                                type: string
                              x-kubernetes-list-type: atomic
                            uncomparedBytes:
                              description: Bytes of files that were verified before, and were left to be compared beside the
                                candidate.
                              type: integer
                              format: int64
                        compared:
                          description: How far the comparison beside its node has come, while that goes on.
                          type: object
                          properties:
                            done:
                              description: Bytes it has read.
                              type: integer
                              format: int64
                            total:
                              description: Bytes it has to read, as far as is known.
                              type: integer
                              format: int64
                            at:
                              description: When it was last seen to have come further.
                              type: string
                              format: date-time
                          required:
                          - at
                          - done
                          - total
                        comparedAt:
                          description: 'Internal: When that had found all files unchanged.'
                          type: string
                          format: date-time
                        comparesFirst:
                          description: 'Whether its nodes compare all files before they start: one has failed without.'
                          type: boolean
                        snapshot:
                          description: 'Seqno of the snapshot that its node starts from; absent: it reads the ledger from
                            entry 1.'
                          type: integer
                          format: int64
                        failedSnapshot:
                          description: 'Seqno of a snapshot from which a node of it has failed, or the winner of an attempt
                            just before: it is tried without any.'
                          type: integer
                          format: int64
                        volumeSnapshot:
                          description: The VolumeSnapshot of its volume, where the spec wants one before it starts.
                          type: object
                          properties:
                            name:
                              description: Its name.
                              type: string
                            requestedAt:
                              description: When the volume was fenced, and it was asked for.
                              type: string
                              format: date-time
                            state:
                              description: 'Pending: the candidate waits for it. Skipped: the candidate has started without
                                it.'
                              type: string
                              enum:
                              - Pending
                              - Taken
                              - Skipped
                            problem:
                              description: What the API server or the storage driver says against it.
                              type: string
                          required:
                          - name
                          - requestedAt
                        madeOf:
                          description: 'Deprecated: use `specDigest`. The operator does not write it.'
                          type: string
                      required:
                      - lineage
                      - volume
                    x-kubernetes-list-type: atomic
                  number:
                    description: Number of the attempt.
                    type: integer
                    format: int64
                  phase:
                    description: Step it is in.
                    type: string
                    enum:
                    - Fencing
                    - Recovering
                    - AwaitingApproval
                    - Joining
                    - AwaitingMembers
                  token:
                    description: What a CCFRecoveryDecision about this attempt must name; while approval is awaited it also
                      stands for the best candidate and for what may be missing from it.
                    type: string
                  reason:
                    description: Why it waits, where it does.
                    type: string
                  message:
                    description: The same in a sentence.
                    type: string
                  evidence:
                    description: The proof of the loss.
                    type: array
                    items:
                      description: What was observed of one node of the configuration.
                      type: object
                      properties:
                        node:
                          description: Name of the node, or its CCF node id where the name is not known.
                          type: string
                        state:
                          description: How it takes part in the service. Absent where an earlier operator has written this.
                          type: string
                          enum: *id003
                        primary:
                          description: CCF node id of the node that it takes for the primary.
                          type: string
                        observation:
                          description: The same in words, with what is known of it.
                          type: string
                        at:
                          description: Since when.
                          type: string
                          format: date-time
                        detail:
                          description: What else is known, where it does not answer.
                          type: string
                        seen:
                          description: 'Deprecated: use `observation`. It has the same value.'
                          type: string
                      required:
                      - at
                      - node
                    x-kubernetes-list-type: atomic
                  possibleLoss:
                    description: What may be missing, where it cannot be excluded; one sentence each.
                    type: array
                    items:
                      type: string
                    x-kubernetes-list-type: atomic
                  approvedLoss:
                    description: What a person has accepted to be missing from what was chosen.
                    type: array
                    items:
                      type: string
                    x-kubernetes-list-type: atomic
                  forks:
                    description: Ledgers found to be on another branch than the best; one sentence each.
                    type: array
                    items:
                      type: string
                    x-kubernetes-list-type: atomic
                  tried:
                    description: 'Internal: Volumes that the attempts just before had chosen, which led nowhere: of ledgers
                      that end alike, another is preferred.'
                    type: array
                    items:
                      type: string
                    x-kubernetes-list-type: atomic
                  excluded:
                    description: Volumes that a person has left out.
                    type: array
                    items:
                      type: string
                    x-kubernetes-list-type: atomic
                  pinned:
                    description: The volume that a person has chosen.
                    type: string
                  approval:
                    description: A person's approval, for what was shown then.
                    type: object
                    properties:
                      decision:
                        description: Name of the CCFRecoveryDecision.
                        type: string
                      uid:
                        description: Its UID.
                        type: string
                      token:
                        description: The token it was given for.
                        type: string
                      at:
                        description: When it was seen.
                        type: string
                        format: date-time
                      reason:
                        description: Why, in its author's words.
                        type: string
                      volume:
                        description: The volume that was best then.
                        type: string
                      txID:
                        description: What that volume's ledger ended at.
                        type: string
                      possibleLoss:
                        description: What might have been missing, as was shown.
                        type: array
                        items:
                          type: string
                        x-kubernetes-list-type: atomic
                    required:
                    - at
                    - decision
                    - token
                    - uid
                  start:
                    description: The decision by which a person began it.
                    type: object
                    properties:
                      token:
                        description: 'What a CCFRecoveryDecision that calls it off must name: that of the attempt.'
                        type: string
                      attempt:
                        description: Number of the attempt that it begins.
                        type: integer
                        format: int64
                      decision:
                        description: Name of the CCFRecoveryDecision.
                        type: string
                      at:
                        description: When.
                        type: string
                        format: date-time
                      reason:
                        description: Why, in its author's words.
                        type: string
                      endingSince:
                        description: Since when the service's nodes are being ended; it can be called off before that.
                        type: string
                        format: date-time
                    required:
                    - at
                    - attempt
                    - decision
                    - token
                  winner:
                    description: The chosen candidate.
                    type: object
                    properties:
                      node:
                        description: Name of the node.
                        type: string
                      volume:
                        description: Its volume.
                        type: string
                      txID:
                        description: Recovered TxID.
                        type: string
                      createTxID:
                        description: TxID its service was created at.
                        type: string
                      recoveryCount:
                        description: CCF's count of recoveries in it.
                        type: integer
                        format: int64
                      serviceCertificate:
                        description: PEM of the service it made.
                        type: string
                      publicKey:
                        description: SHA-256 of that service's public key.
                        type: string
                      chosenAt:
                        description: When it was chosen.
                        type: string
                        format: date-time
                      approvedLoss:
                        description: 'Deprecated: use `status.attempt.approvedLoss`. It has the same value.'
                        x-kubernetes-preserve-unknown-fields: true
                    required:
                    - chosenAt
                    - createTxID
                    - node
                    - publicKey
                    - recoveryCount
                    - serviceCertificate
                    - txID
                    - volume
                  network:
                    description: 'Internal: The consensus configuration of the recovering network, once joiners are part of
                      it.'
                    type: object
                    properties:
                      seqno:
                        description: 'Internal: Where in the ledger it was set.'
                        type: integer
                        format: int64
                      nodes:
                        description: 'Internal: CCF node ids.'
                        type: array
                        items:
                          type: string
                        x-kubernetes-list-type: atomic
                      pending:
                        description: 'Internal: Configurations that were set after it and had not committed when last seen.'
                        type: array
                        items:
                          type: array
                          items:
                            type: string
                          x-kubernetes-list-type: atomic
                        x-kubernetes-list-type: atomic
                      service:
                        description: 'Internal: Public key of the service it belongs to.'
                        type: string
                      seenAt:
                        description: 'Internal: When this configuration was first seen.'
                        type: string
                        format: date-time
                    required:
                    - nodes
                    - seenAt
                    - seqno
                    - service
                  leaderlessSince:
                    description: 'Internal: Since when the recovering network has not shown a primary.'
                    type: string
                    format: date-time
                  stuckSince:
                    description: 'Internal: Since when the recovering network has been in a state that CCF cannot leave.'
                    type: string
                    format: date-time
                  stuckAt:
                    description: 'Internal: TxID that its primary had committed then.'
                    type: string
                  timeline:
                    description: When each step was done.
                    type: object
                    properties:
                      suspectedAt:
                        description: No quorum was seen any more.
                        type: string
                        format: date-time
                      provenAt:
                        description: The loss was proven.
                        type: string
                        format: date-time
                      fencedAt:
                        description: Every candidate's volume was fenced or given up.
                        type: string
                        format: date-time
                      recoveredAt:
                        description: Every candidate had a result that was waited for.
                        type: string
                        format: date-time
                      chosenAt:
                        description: The winner was written.
                        type: string
                        format: date-time
                      losersGoneAt:
                        description: Every other candidate had provably ended.
                        type: string
                        format: date-time
                      joinedAt:
                        description: The joiners had caught up.
                        type: string
                        format: date-time
                      acceptedAt:
                        description: The members accepted the new service.
                        type: string
                        format: date-time
                      openAt:
                        description: The service was open on a quorum.
                        type: string
                        format: date-time
                  unsettled:
                    description: 'Deprecated: use `baseAttempt`. It has the same value.'
                    type: integer
                    format: int64
                  membersOf:
                    description: 'Deprecated: use `nodeVolumes`. It has the same value.'
                    type: object
                    additionalProperties:
                      type: string
                  givenUp:
                    description: 'Deprecated: use `approvedLoss`. It has the same value after an administrator has chosen
                      between two services, and is empty otherwise.'
                    type: array
                    items:
                      type: string
                    x-kubernetes-list-type: atomic
                required:
                - baseCertificate
                - baseRecoveryCount
                - baseService
                - configuration
                - number
                - phase
              priorNetworks:
                description: 'Recovered networks that were lost before it was known whether the members had opened them: at
                  most one for each `opening`.'
                type: array
                items:
                  description: A recovered network that was lost before it was known whether its members had opened it. If
                    they had, it is what must be recovered next; if not, nothing of it counts.
                  type: object
                  properties:
                    opening:
                      description: 'Possible: the members had been asked to open it, or had the time; it is recovered next.
                        Doubtful: they had not been asked; it is recovered only if a volume shows that they had opened it
                        all the same.'
                      type: string
                      enum:
                      - Possible
                      - Doubtful
                    attempt:
                      description: The attempt that made it.
                      type: integer
                      format: int64
                    publicKey:
                      description: SHA-256 of its service's public key.
                      type: string
                    certificate:
                      description: PEM of its service certificate.
                      type: string
                    recoveryCount:
                      description: CCF's count of recoveries in it.
                      type: integer
                      format: int64
                    configuration:
                      description: 'Internal: Its last known consensus configuration.'
                      type: object
                      properties:
                        seqno:
                          description: 'Internal: Where in the ledger it was set.'
                          type: integer
                          format: int64
                        nodes:
                          description: 'Internal: CCF node ids.'
                          type: array
                          items:
                            type: string
                          x-kubernetes-list-type: atomic
                        pending:
                          description: 'Internal: Configurations that were set after it and had not committed when last seen.'
                          type: array
                          items:
                            type: array
                            items:
                              type: string
                            x-kubernetes-list-type: atomic
                          x-kubernetes-list-type: atomic
                        service:
                          description: 'Internal: Public key of the service it belongs to.'
                          type: string
                        seenAt:
                          description: 'Internal: When this configuration was first seen.'
                          type: string
                          format: date-time
                      required:
                      - nodes
                      - seenAt
                      - seqno
                      - service
                    lineages:
                      description: 'Internal: The generations that hold its ledger, by volume.'
                      type: object
                      additionalProperties:
                        type: array
                        items:
                          type: integer
                          format: int64
                        x-kubernetes-list-type: atomic
                    nodeVolumes:
                      description: Volume of each of its CCF node ids.
                      type: object
                      additionalProperties:
                        type: string
                    baseHighWaterMark:
                      description: 'Internal: Greatest TxID of the service before it that was known when it was chosen: if
                        a later one is seen committed, that service had come back.'
                      type: string
                    membersOf:
                      description: 'Deprecated: use `nodeVolumes`. The operator does not write it.'
                      type: object
                      additionalProperties:
                        type: string
                  required:
                  - attempt
                  - certificate
                  - configuration
                  - opening
                  - publicKey
                  - recoveryCount
                x-kubernetes-list-type: atomic
              joinFailures:
                description: Joiners that failed since the last that joined; the next one waits longer each time.
                type: object
                properties:
                  count:
                    description: How many times in a row.
                    type: integer
                    format: int64
                  lastAt:
                    description: When the last one was seen to have ended.
                    type: string
                    format: date-time
                  message:
                    description: What is known of its end.
                    type: string
                  node:
                    description: Name of the last one.
                    type: string
                  said:
                    description: Last words of CCF, where the last one gave up by itself.
                    type: string
                  refused:
                    description: What the members had not allowed of the last one's attestation, if that was it.
                    type: string
                    enum:
                    - UvmEndorsement
                    - Measurement
                    - Other
                  attested:
                    description: Of the last one whose code the members had not allowed, where its log tells.
                    type: object
                    properties:
                      hostData:
                        description: Its host data, in hexadecimal.
                        type: string
                      snpMeasurement:
                        description: On SEV-SNP its measurement, in hexadecimal.
                        type: string
                    required:
                    - hostData
                  outOfMemory:
                    description: Whether the last one needed more memory than its limit.
                    type: boolean
                  fullVolume:
                    description: The volume that had no room for what the last one was to write, if that was it.
                    type: string
                  missingBytes:
                    description: How many bytes more it needed, where that is known.
                    type: integer
                    format: int64
                  noSnapshot:
                    description: Whether the last one could start only from a snapshot, and got none.
                    type: boolean
                  specDigest:
                    description: 'Internal: Digest of all of the spec that its objects were made of: when that changes, the
                      next is not waited for.'
                    type: string
                  madeOf:
                    description: 'Deprecated: use `specDigest`. The operator does not write it.'
                    type: string
                required:
                - count
                - lastAt
              rollout:
                description: 'The replacement of nodes by others, one at a time: the last one there was.'
                type: object
                properties:
                  from:
                    description: What the nodes were made of that it replaces.
                    type: object
                    properties:
                      image:
                        description: Image of the container `ccf`.
                        type: string
                      command:
                        description: Its command, without the operator's arguments.
                        type: array
                        items:
                          type: string
                        x-kubernetes-list-type: atomic
                      digest:
                        description: 'Internal: Digest of all of the spec that nodes are replaced for. Absent where an earlier
                          operator has planned them.'
                        type: string
                    required:
                    - image
                  to:
                    description: What the spec asks for.
                    type: object
                    properties:
                      image:
                        description: Image of the container `ccf`.
                        type: string
                      command:
                        description: Its command, without the operator's arguments.
                        type: array
                        items:
                          type: string
                        x-kubernetes-list-type: atomic
                      digest:
                        description: 'Internal: Digest of all of the spec that nodes are replaced for. Absent where an earlier
                          operator has planned them.'
                        type: string
                    required:
                    - image
                  fromStorageClass:
                    description: Storage class of the old nodes' volumes, where the spec has named another.
                    type: string
                  generation:
                    description: Generation of the spec when it began.
                    type: integer
                    format: int64
                  total:
                    description: How many nodes the service should have.
                    type: integer
                    format: int64
                  done:
                    description: How many of its nodes need not be replaced, or not any more.
                    type: integer
                    format: int64
                  phase:
                    description: What it does, or waits for.
                    type: string
                    enum:
                    - StartingNode
                    - ReplacingNode
                    - CatchingUp
                    - StoppingNode
                    - Waiting
                    - Paused
                    - Stopped
                    - Complete
                  paused:
                    description: Whether it stands still until a person acts.
                    type: boolean
                  message:
                    description: The same in a sentence, with what it waits for.
                    type: string
                  rollback:
                    description: Whether it goes back to what the nodes were before.
                    type: boolean
                  drainedMachines:
                    description: 'Machines that are, or last were, being drained: their nodes are replaced though they are
                      as the spec wants them.'
                    type: array
                    items:
                      type: string
                    x-kubernetes-list-type: atomic
                  unhealthyNodes:
                    description: Nodes that it replaces for being unhealthy.
                    type: array
                    items:
                      type: string
                    x-kubernetes-list-type: atomic
                  startedAt:
                    description: When it began, or was resumed.
                    type: string
                    format: date-time
                  remove:
                    description: 'CCF ids of the old nodes that members remove now, together with the trust in the new one
                      if that waits for it: `kubectl ccf trust` proposes both.'
                    type: array
                    items:
                      type: string
                    x-kubernetes-list-type: atomic
                  waiting:
                    description: 'CCF ids of new nodes whose turn has not come: members do not trust them yet.'
                    type: array
                    items:
                      type: string
                    x-kubernetes-list-type: atomic
                  failure:
                    description: Why it has stopped by itself.
                    type: object
                    properties:
                      node:
                        description: The new node that failed last, if it was one.
                        type: string
                      message:
                        description: What is known of it.
                        type: string
                      revision:
                        description: 'Internal: Digest of the revision that failed: of another one it says nothing.'
                        type: string
                      resumedAt:
                        description: 'Internal: `spec.rollout.resumedAt` then: the rollout goes on once that is another.'
                        type: string
                      storageClass:
                        description: 'Internal: `spec.storage.storageClassName` then, where nothing else was new: the rollout
                          goes on once that is another.'
                        type: string
                    required:
                    - message
                    - revision
                required:
                - from
                - phase
                - startedAt
                - to
                - total
              currentRevision:
                description: What all nodes were last made of.
                type: object
                properties:
                  image:
                    description: Image of the container `ccf`.
                    type: string
                  command:
                    description: Its command, without the operator's arguments.
                    type: array
                    items:
                      type: string
                    x-kubernetes-list-type: atomic
                  digest:
                    description: 'Internal: Digest of all of the spec that nodes are replaced for. Absent where an earlier
                      operator has planned them.'
                    type: string
                  settings:
                    description: 'Internal: The fields of the spec that nodes are replaced for, as JSON.'
                    type: string
                required:
                - image
                - settings
              fallback:
                description: What recoveries, and nodes that replace ended ones, go on with while nobody has seen the spec's
                  image run.
                type: object
                properties:
                  image:
                    description: Image of the container `ccf`.
                    type: string
                  command:
                    description: Its command, without the operator's arguments.
                    type: array
                    items:
                      type: string
                    x-kubernetes-list-type: atomic
                  settings:
                    description: 'Internal: Those of `currentRevision`, after a rollout has failed or where the spec''s do
                      not fit this image; absent: the spec''s.'
                    type: string
                  insteadOf:
                    description: The image and the command that the spec asks for.
                    type: object
                    properties:
                      image:
                        description: Image of the container `ccf`.
                        type: string
                      command:
                        description: Its command, without the operator's arguments.
                        type: array
                        items:
                          type: string
                        x-kubernetes-list-type: atomic
                      digest:
                        description: 'Internal: Digest of all of the spec that nodes are replaced for. Absent where an earlier
                          operator has planned them.'
                        type: string
                    required:
                    - image
                  reason:
                    description: 'Why these are not relied on. NotTried: no node of them has joined yet; Refused: their version
                      of CCF is not known, cannot go on with the ledger, or cannot be configured as the spec says; Failed:
                      their nodes do not start, or give up.'
                    type: string
                    enum:
                    - NotTried
                    - Refused
                    - Failed
                    - Other
                  message:
                    description: The same in a sentence.
                    type: string
                  failure:
                    description: Why nodes of the fallback do not do either. Then those of the spec are tried, unless they
                      are Refused or have Failed.
                    type: string
                    enum:
                    - ImageUnavailable
                    - GivesUp
                    - Other
                required:
                - image
                - insteadOf
                - reason
              paused:
                description: No attempt begins until a person resumes recovery or the quorum comes back.
                type: object
                properties:
                  token:
                    description: What a CCFRecoveryDecision that resumes recovery must name.
                    type: string
                  attempt:
                    description: The attempt that was ended.
                    type: integer
                    format: int64
                  decision:
                    description: Name of the CCFRecoveryDecision that ended it.
                    type: string
                  at:
                    description: When.
                    type: string
                    format: date-time
                  reason:
                    description: Why, in its author's words.
                    type: string
                required:
                - at
                - attempt
                - decision
                - token
              outdated:
                description: What shows that this status is older than volumes, claims or running pods.
                type: object
                properties:
                  since:
                    description: Since when that is seen.
                    type: string
                    format: date-time
                  evidence:
                    description: What is newer, and where.
                    type: array
                    items:
                      description: Something that is newer than the status.
                      type: object
                      properties:
                        where:
                          description: Where it was found.
                          type: string
                        what:
                          description: What was found.
                          type: string
                      required:
                      - what
                      - where
                    x-kubernetes-list-type: atomic
                  nextNode:
                    description: 'Internal: Number of the next node as the status had it.'
                    type: integer
                    format: int64
                  nextVolume:
                    description: 'Internal: Number of the next volume as the status had it.'
                    type: integer
                    format: int64
                  nextGenerations:
                    description: 'Internal: The next generation of each volume as the status had it.'
                    type: object
                    additionalProperties:
                      type: integer
                      format: int64
                required:
                - nextNode
                - nextVolume
                - since
              orphanedVolumes:
                description: Volumes of an earlier network of this name; all of this one's, where the status is out of date.
                type: object
                properties:
                  token:
                    description: What a CCFRecoveryDecision about them must name; unset while a volume is being read, or a
                      pod may still write to one.
                    type: string
                  volumes:
                    description: The volumes.
                    type: array
                    items:
                      description: A volume of an earlier network of this name.
                      type: object
                      properties:
                        name:
                          description: Name of the PersistentVolumeClaim.
                          type: string
                        uid:
                          description: UID of the claim.
                          type: string
                        service:
                          description: Public key of the service whose ledger it holds, if known.
                          type: string
                        recoveryCount:
                          description: CCF's count of recoveries of that service.
                          type: integer
                          format: int64
                        shows:
                          description: What is known of it, in a sentence.
                          type: string
                        readingSince:
                          description: Since when it is to be read; unset while pods may still write to it, or once it is.
                          type: string
                          format: date-time
                        read:
                          description: How far the pod that reads it has come.
                          type: object
                          properties:
                            done:
                              description: Bytes it has read.
                              type: integer
                              format: int64
                            total:
                              description: Bytes it has to read, as far as is known.
                              type: integer
                              format: int64
                            at:
                              description: When it was last seen to have come further.
                              type: string
                              format: date-time
                          required:
                          - at
                          - done
                          - total
                        beingRead:
                          description: Whether a decision has to wait for what it holds.
                          type: boolean
                      required:
                      - name
                      - uid
                    x-kubernetes-list-type: atomic
                  toChooseFrom:
                    description: 'Where more than one service may be meant, a volume of each: Adopt must name one. Else empty.'
                    type: array
                    items:
                      type: string
                    x-kubernetes-list-type: atomic
                required:
                - volumes
              ignored:
                description: UIDs of claims that a person has declared to be none of this network's, and keys of services
                  in whose place another was started.
                type: array
                items:
                  type: string
                x-kubernetes-list-type: atomic
              adopted:
                description: The earlier network that is being recovered.
                type: object
                properties:
                  decision:
                    description: Name of the CCFRecoveryDecision.
                    type: string
                  at:
                    description: When.
                    type: string
                    format: date-time
                  networkUids:
                    description: 'Internal: UIDs of the network objects it had.'
                    type: array
                    items:
                      type: string
                    x-kubernetes-list-type: atomic
                  nodeVolumes:
                    description: Volume of each of its CCF node ids.
                    type: object
                    additionalProperties:
                      type: string
                  possibleLoss:
                    description: Services that were open later than the adopted one and whose ledgers no volume shows; one
                      sentence each.
                    type: array
                    items:
                      type: string
                    x-kubernetes-list-type: atomic
                  disksKept:
                    description: 'Internal: CCF node ids whose processes'' writes are known to be on their volumes.'
                    type: array
                    items:
                      type: string
                    x-kubernetes-list-type: atomic
                  membersOf:
                    description: 'Deprecated: use `nodeVolumes`. It has the same value.'
                    type: object
                    additionalProperties:
                      type: string
                  mayBeMissing:
                    description: 'Deprecated: use `possibleLoss`. The operator does not write it.'
                    type: array
                    items:
                      type: string
                    x-kubernetes-list-type: atomic
                required:
                - at
                - decision
              operatorMember:
                description: The member whose key the operator has, where the spec names one.
                type: object
                properties:
                  memberId:
                    description: 'CCF''s id of the member: SHA-256 of the certificate in the Secret.'
                    type: string
                  usable:
                    description: Whether the operator proposes what is due, so that no member has to.
                    type: boolean
                  proposal:
                    description: What is proposed about nodes and waits for the members' votes.
                    type: object
                    properties:
                      id:
                        description: CCF's id of the proposal.
                        type: string
                      what:
                        description: What it would do, one sentence for each action.
                        type: array
                        items:
                          type: string
                        x-kubernetes-list-type: atomic
                      ballots:
                        description: How many members have voted.
                        type: integer
                        format: int64
                    required:
                    - ballots
                    - id
                    - what
                  lastSigned:
                    description: What the operator has signed last.
                    type: object
                    properties:
                      token:
                        description: 'Internal: Stands for exactly this message to exactly this service.'
                        type: string
                      what:
                        description: What it says, one sentence each.
                        type: array
                        items:
                          type: string
                        x-kubernetes-list-type: atomic
                      at:
                        description: When it was last signed.
                        type: string
                        format: date-time
                      tries:
                        description: 'Internal: How often it was signed; each time the next one waits longer.'
                        type: integer
                        format: int64
                      refusal:
                        description: What CCF had against it, in CCF's words.
                        type: string
                    required:
                    - at
                    - token
                    - what
                  snapshot:
                    description: 'Internal: The last snapshot it has proposed.'
                    type: object
                    properties:
                      at:
                        description: 'Internal: When.'
                        type: string
                        format: date-time
                      committed:
                        description: 'Internal: TxID that was committed by then.'
                        type: string
                    required:
                    - at
                    - committed
              requestedSnapshot:
                description: 'Internal: The last snapshot that the primary was asked for: by time, by growth, for a rollout.'
                type: object
                properties:
                  at:
                    description: 'Internal: When.'
                    type: string
                    format: date-time
                  committed:
                    description: 'Internal: TxID that was committed by then.'
                    type: string
                required:
                - at
                - committed
              decisions:
                description: The last decisions, newest first.
                type: array
                items:
                  description: A CCFRecoveryDecision and what became of it.
                  type: object
                  properties:
                    name:
                      description: Name of the CCFRecoveryDecision.
                      type: string
                    uid:
                      description: Its UID.
                      type: string
                    action:
                      description: What was decided.
                      type: string
                    volume:
                      description: The volume it is about.
                      type: string
                    manager:
                      description: The field manager that created it (kubectl-create, …).
                      type: string
                    reason:
                      description: Why, in its author's words.
                      type: string
                    state:
                      description: What became of it.
                      type: string
                      enum:
                      - Applied
                      - Refused
                    message:
                      description: What was done, or why it was refused.
                      type: string
                    at:
                      description: When.
                      type: string
                      format: date-time
                  required:
                  - action
                  - at
                  - name
                  - state
                  - uid
                x-kubernetes-list-type: atomic
              history:
                description: The last attempts, newest first.
                type: array
                items:
                  description: A past attempt.
                  type: object
                  properties:
                    number:
                      description: Number of the attempt.
                      type: integer
                      format: int64
                    result:
                      description: How it ended.
                      type: string
                      enum:
                      - Succeeded
                      - Abandoned
                      - Superseded
                    message:
                      description: Why, in a sentence.
                      type: string
                    winnerVolume:
                      description: Volume of the winner.
                      type: string
                    txID:
                      description: Recovered TxID.
                      type: string
                    failedSnapshot:
                      description: Seqno of the snapshot that the winner had started from, where it then ended by itself with
                        an error, or its joiners got no snapshot.
                      type: integer
                      format: int64
                    candidates:
                      description: 'Volume: result and TxID.'
                      type: object
                      additionalProperties:
                        type: string
                    approval:
                      description: A person's approval of what might have been missing.
                      type: object
                      properties:
                        decision:
                          description: Name of the CCFRecoveryDecision.
                          type: string
                        uid:
                          description: Its UID.
                          type: string
                        token:
                          description: The token it was given for.
                          type: string
                        at:
                          description: When it was seen.
                          type: string
                          format: date-time
                        reason:
                          description: Why, in its author's words.
                          type: string
                        volume:
                          description: The volume that was best then.
                          type: string
                        txID:
                          description: What that volume's ledger ended at.
                          type: string
                        possibleLoss:
                          description: What might have been missing, as was shown.
                          type: array
                          items:
                            type: string
                          x-kubernetes-list-type: atomic
                      required:
                      - at
                      - decision
                      - token
                      - uid
                    start:
                      description: The decision by which a person began it.
                      type: object
                      properties:
                        token:
                          description: 'What a CCFRecoveryDecision that calls it off must name: that of the attempt.'
                          type: string
                        attempt:
                          description: Number of the attempt that it begins.
                          type: integer
                          format: int64
                        decision:
                          description: Name of the CCFRecoveryDecision.
                          type: string
                        at:
                          description: When.
                          type: string
                          format: date-time
                        reason:
                          description: Why, in its author's words.
                          type: string
                        endingSince:
                          description: Since when the service's nodes are being ended; it can be called off before that.
                          type: string
                          format: date-time
                      required:
                      - at
                      - attempt
                      - decision
                      - token
                    timeline:
                      description: When each step was done.
                      type: object
                      properties:
                        suspectedAt:
                          description: No quorum was seen any more.
                          type: string
                          format: date-time
                        provenAt:
                          description: The loss was proven.
                          type: string
                          format: date-time
                        fencedAt:
                          description: Every candidate's volume was fenced or given up.
                          type: string
                          format: date-time
                        recoveredAt:
                          description: Every candidate had a result that was waited for.
                          type: string
                          format: date-time
                        chosenAt:
                          description: The winner was written.
                          type: string
                          format: date-time
                        losersGoneAt:
                          description: Every other candidate had provably ended.
                          type: string
                          format: date-time
                        joinedAt:
                          description: The joiners had caught up.
                          type: string
                          format: date-time
                        acceptedAt:
                          description: The members accepted the new service.
                          type: string
                          format: date-time
                        openAt:
                          description: The service was open on a quorum.
                          type: string
                          format: date-time
                    endedAt:
                      description: When it ended.
                      type: string
                      format: date-time
                  required:
                  - endedAt
                  - number
                  - result
                x-kubernetes-list-type: atomic
              pendingEvents:
                description: 'Internal: Events that may not have been published yet, the oldest first.'
                type: array
                items:
                  description: 'Internal: An event that was decided on and may not have been published yet; dropped as soon
                    as it is known to be.'
                  type: object
                  properties:
                    reason:
                      description: 'Internal: Its reason.'
                      type: string
                    message:
                      description: 'Internal: Its note.'
                      type: string
                    warning:
                      description: 'Internal: Whether it is a warning.'
                      type: boolean
                    at:
                      description: 'Internal: When what it tells of was decided; no two events have the same.'
                      type: string
                      format: date-time
                  required:
                  - at
                  - message
                  - reason
                x-kubernetes-list-type: atomic
              found:
                description: 'Deprecated: use `orphanedVolumes`. It has the same value.'
                type: object
                properties:
                  token:
                    description: What a CCFRecoveryDecision about them must name; unset while a volume is being read, or a
                      pod may still write to one.
                    type: string
                  volumes:
                    description: The volumes.
                    type: array
                    items:
                      description: A volume of an earlier network of this name.
                      type: object
                      properties:
                        name:
                          description: Name of the PersistentVolumeClaim.
                          type: string
                        uid:
                          description: UID of the claim.
                          type: string
                        service:
                          description: Public key of the service whose ledger it holds, if known.
                          type: string
                        recoveryCount:
                          description: CCF's count of recoveries of that service.
                          type: integer
                          format: int64
                        shows:
                          description: What is known of it, in a sentence.
                          type: string
                        readingSince:
                          description: Since when it is to be read; unset while pods may still write to it, or once it is.
                          type: string
                          format: date-time
                        read:
                          description: How far the pod that reads it has come.
                          type: object
                          properties:
                            done:
                              description: Bytes it has read.
                              type: integer
                              format: int64
                            total:
                              description: Bytes it has to read, as far as is known.
                              type: integer
                              format: int64
                            at:
                              description: When it was last seen to have come further.
                              type: string
                              format: date-time
                          required:
                          - at
                          - done
                          - total
                        beingRead:
                          description: Whether a decision has to wait for what it holds.
                          type: boolean
                      required:
                      - name
                      - uid
                    x-kubernetes-list-type: atomic
                  toChooseFrom:
                    description: 'Where more than one service may be meant, a volume of each: Adopt must name one. Else empty.'
                    type: array
                    items:
                      type: string
                    x-kubernetes-list-type: atomic
                required:
                - volumes
              disowned:
                description: 'Deprecated: use `ignored`. It has the same value.'
                type: array
                items:
                  type: string
                x-kubernetes-list-type: atomic
              unsettled:
                description: 'Deprecated: use the item of `priorNetworks` with `opening: Possible`.'
                x-kubernetes-preserve-unknown-fields: true
              doubted:
                description: 'Deprecated: use the item of `priorNetworks` with `opening: Doubtful`.'
                x-kubernetes-preserve-unknown-fields: true
            x-kubernetes-map-type: atomic
            default:
              observedGeneration: -1
        x-kubernetes-validations:
        - rule: self.metadata.name.size() <= 40 && self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')
          message: 'metadata.name becomes part of DNS names: write at most 40 lower-case letters, digits and ''-'', beginning
            with a letter and not ending with ''-'', for example bank or bank-2'
        - rule: has(self.status) || !isQuantity(self.spec.storage.size) || !quantity(self.spec.storage.size).isLessThan(quantity('1Mi'))
          message: storage.size is less than 1Mi. The suffix m means thousandths of a byte, and a number without a suffix
            means bytes. Use a size such as 500Mi or 10Gi
        - rule: self.spec.storage.size == oldSelf.spec.storage.size || !isQuantity(self.spec.storage.size) || !quantity(self.spec.storage.size).isLessThan(quantity('1Mi'))
          message: storage.size is less than 1Mi. The suffix m means thousandths of a byte, and a number without a suffix
            means bytes. Use a size such as 500Mi or 10Gi (an existing network can keep its current value)
        - rule: has(self.status) || !has(self.spec.certificates.subjectAltNames) || self.spec.certificates.subjectAltNames.all(n,
            n.matches('^(dNSName:[-A-Za-z0-9_.*]+|iPAddress:(((25[0-5]|2[0-4][0-9]|[01]?[0-9]?[0-9])[.]){3}(25[0-5]|2[0-4][0-9]|[01]?[0-9]?[0-9])|([0-9a-fA-F]{1,4}:){6}([0-9a-fA-F]{1,4}:[0-9a-fA-F]{1,4}|((25[0-5]|2[0-4][0-9]|[01]?[0-9]?[0-9])[.]){3}(25[0-5]|2[0-4][0-9]|[01]?[0-9]?[0-9]))|([0-9a-fA-F]{1,4}(:[0-9a-fA-F]{1,4}){0,6})?::(([0-9a-fA-F]{1,4}:){0,6}([0-9a-fA-F]{1,4}|((25[0-5]|2[0-4][0-9]|[01]?[0-9]?[0-9])[.]){3}(25[0-5]|2[0-4][0-9]|[01]?[0-9]?[0-9])))?))$'))
          message: 'certificates.subjectAltNames has an invalid entry. Use iPAddress: with an IP address, such as iPAddress:192.0.2.7,
            and dNSName: with one host name, such as dNSName:bank.example'
        - rule: '!has(self.spec.certificates.subjectAltNames) || self.spec.certificates.subjectAltNames.all(n, n.matches(''^(dNSName:[-A-Za-z0-9_.*]+|iPAddress:(((25[0-5]|2[0-4][0-9]|[01]?[0-9]?[0-9])[.]){3}(25[0-5]|2[0-4][0-9]|[01]?[0-9]?[0-9])|([0-9a-fA-F]{1,4}:){6}([0-9a-fA-F]{1,4}:[0-9a-fA-F]{1,4}|((25[0-5]|2[0-4][0-9]|[01]?[0-9]?[0-9])[.]){3}(25[0-5]|2[0-4][0-9]|[01]?[0-9]?[0-9]))|([0-9a-fA-F]{1,4}(:[0-9a-fA-F]{1,4}){0,6})?::(([0-9a-fA-F]{1,4}:){0,6}([0-9a-fA-F]{1,4}|((25[0-5]|2[0-4][0-9]|[01]?[0-9]?[0-9])[.]){3}(25[0-5]|2[0-4][0-9]|[01]?[0-9]?[0-9])))?))$'')
            || (has(oldSelf.spec.certificates.subjectAltNames) && n in oldSelf.spec.certificates.subjectAltNames))'
          message: 'certificates.subjectAltNames has an invalid entry. Use iPAddress: with an IP address, such as iPAddress:192.0.2.7,
            and dNSName: with one host name, such as dNSName:bank.example (an existing network can keep its current value)'
        - rule: '!(has(oldSelf.status) && has(oldSelf.status.service) && has(oldSelf.status.service.publicKey)) || (has(self.spec.recoveryThreshold)
            == has(oldSelf.spec.recoveryThreshold) && (!has(self.spec.recoveryThreshold) || self.spec.recoveryThreshold ==
            oldSelf.spec.recoveryThreshold))'
          message: 'recoveryThreshold is only what the service starts with: put the former value back and change the threshold
            by a governance proposal (set_recovery_threshold)'
        - rule: '!(has(oldSelf.status) && has(oldSelf.status.service) && has(oldSelf.status.service.publicKey)) || (has(self.spec.members)
            == has(oldSelf.spec.members) && (!has(self.spec.members) || self.spec.members == oldSelf.spec.members))'
          message: 'members are only those the service starts with: put the former list back and change the consortium by
            a governance proposal (set_member, remove_member)'
        - rule: '!(has(oldSelf.status) && has(oldSelf.status.service) && has(oldSelf.status.service.publicKey)) || (has(self.spec.constitution)
            == has(oldSelf.spec.constitution) && (!has(self.spec.constitution) || self.spec.constitution == oldSelf.spec.constitution))'
          message: 'the constitution here is only what the service starts with: put the former one back and change it by a
            governance proposal (set_constitution)'
        - rule: '!(has(oldSelf.status) && has(oldSelf.status.service) && has(oldSelf.status.service.publicKey)) || (has(self.spec.serviceSubjectName)
            == has(oldSelf.spec.serviceSubjectName) && (!has(self.spec.serviceSubjectName) || self.spec.serviceSubjectName
            == oldSelf.spec.serviceSubjectName))'
          message: 'serviceSubjectName is only what the service starts with, and nothing changes it later: put the former
            value back'
        - rule: '!(has(oldSelf.status) && has(oldSelf.status.service) && has(oldSelf.status.service.publicKey)) || (has(self.spec.coseSignatures)
            == has(oldSelf.spec.coseSignatures) && (!has(self.spec.coseSignatures) || self.spec.coseSignatures == oldSelf.spec.coseSignatures))'
          message: 'coseSignatures are only what the service starts with, and nothing changes them later: put the former value
            back'
        - rule: '!(has(oldSelf.status) && has(oldSelf.status.service) && has(oldSelf.status.service.publicKey)) || (has(self.spec.serviceConfiguration)
            == has(oldSelf.spec.serviceConfiguration) && (!has(self.spec.serviceConfiguration) || self.spec.serviceConfiguration
            == oldSelf.spec.serviceConfiguration))'
          message: 'serviceConfiguration is only what the service starts with, and nothing changes it later: put the former
            values back'
        - rule: '!(has(oldSelf.status) && has(oldSelf.status.service) && has(oldSelf.status.service.publicKey)) || (has(self.spec.storage.accessMode)
            == has(oldSelf.spec.storage.accessMode) && (!has(self.spec.storage.accessMode) || self.spec.storage.accessMode
            == oldSelf.spec.storage.accessMode))'
          message: 'accessMode cannot change once the service exists: put the former value back'
        - rule: '!(has(oldSelf.status) && has(oldSelf.status.service) && has(oldSelf.status.service.publicKey)) || !quantity(self.spec.storage.size).isLessThan(quantity(oldSelf.spec.storage.size))'
          message: 'volumes can grow but never shrink: put the former storage.size back, or write a greater one'
        - rule: '!has(oldSelf.status) || !has(oldSelf.status.runAsUser) || self.spec.pods.runAsUser in [oldSelf.spec.pods.runAsUser,
            oldSelf.status.runAsUser]'
          message: 'runAsUser cannot change once the service exists, for nobody else can read what its nodes have written:
            write what status.runAsUser says'
    subresources:
      status: {}
      scale:
        specReplicasPath: .spec.nodes
        statusReplicasPath: .status.nodesTotal
        labelSelectorPath: .status.selector
