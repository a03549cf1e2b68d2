"""The digests of a spec that sets every top-level field, and every field of a divided section, never change.

The status stores these digests. If one changed, an operator upgrade would replace nodes or restart a recovery. Do not
update the expected values, and leave this spec as it is when you add a field.
"""

import yaml

from ccf_operator.domain import spec_digests
from ccf_operator.model.digests import digest
from support.domain.given import inputs
from support.specs.effective import effective_spec

EVERY_FIELD = """
attestation: {snpEndorsementsFile: /etc/endorsements}
ccfVersion: 7.0.22
certificates: {nodeValidityDays: 9}
clientConnectionTimeout: 7s
clientInterface: {maxOpenSessionsSoft: 11}
command: [/opt/app]
consensus: {electionTimeout: 9s}
constitution: {configMapRef: {name: constitution}}
coseSignatures: {issuer: bank.example.com, subject: ledger}
deletionProtection: true
dnsSuffix: bank.example.com
enclave: {platform: SNP}
env: [{name: MODE, value: strict}]
extraInterfaces: [{name: admin, port: 9000}]
governance: {operatorMember: {secretRef: {name: member}}}
historicalCacheSoftLimit: 5MB
identityHistoryFetch: {maxAttempts: 48}
idleConnectionTimeout: 90s
ignoreFirstSigterm: true
image: bank:1
imagePullPolicy: Always
imagePullSecrets: [{name: registry}]
jwt: {keyRefreshInterval: 11m}
ledger: {chunkSize: 3MB}
ledgerSignatures: {txCount: 13}
logFormat: Json
logLevel: Debug
members: [{name: alice, certificate: {value: PEM}}]
memory: {circuitSize: 64MB}
networkPolicy: {clients: [{podSelector: {matchLabels: {app: shop}}}]}
nodeData: {tier: gold}
nodeToNodeMessageLimit: 2000000
nodes: 5
objectMetadata: {labels: {team: payments}}
pods:
  acceptedZones: 2
  annotations: {owner: payments}
  helperResources: {requests: {cpu: "1"}}
  hostSpread: Preferred
  labels: {tier: gold}
  nodeSelector: {disk: fast}
  priorityClassName: high
  resources: {limits: {memory: 9Gi}}
  runAsUser: 2000
  runtimeClassName: kata
  seLinuxOptions: {level: "s0:c1,c2"}
  securityContext: {seccompProfile: {type: RuntimeDefault}}
  serviceAccountName: bank
  sidecars: [{name: proxy, image: "proxy:1"}]
  supplementalGroups: [47]
  tolerations: [{operator: Exists}]
  topologySpreadConstraints: [{topologyKey: rack, maxSkew: 2, whenUnsatisfiable: DoNotSchedule}]
  userAssignment: Platform
  volumeMounts: [{name: settings, mountPath: /etc/settings}]
  volumes: [{name: settings, configMap: {name: settings}}]
  zoneSpread: Required
recovery: {mode: Manual}
recoveryThreshold: 1
restore: {source: {s3: {bucket: backups}}}
restoreDrill: {source: {s3: {bucket: drills}}}
rollout: {paused: true}
serviceConfiguration: {recentCoseProposalsWindowSize: 9}
serviceData: {name: bank}
serviceIdentity: {overlap: 2h}
serviceSubjectName: CN=Bank
services: {client: {type: NodePort}}
slowIoLoggingThreshold: 3s
snapshots: {keep: 8, timeInterval: 2h, txCount: 500}
standby: true
storage:
  accessMode: ReadWriteOncePod
  durability: Synchronous
  retention: KeepLineages
  scrubInterval: 2h
  size: 20Gi
  storageClassName: fast
tickInterval: 20ms
workerThreads: 4
confidential:
  allowVirtual: true
  platform: AKSVirtualNodes
  securityPolicy: {configMapKeyRef: {name: policy, key: policy.rego}}
"""


def test_digests_of_a_spec_with_every_field_stay_as_released() -> None:
    spec = effective_spec(yaml.safe_load(EVERY_FIELD))
    assert {
        "revision": spec_digests.revision_digest(spec),
        "revision settings": digest(spec_digests.revision_settings(spec)),
        "pod spec": spec_digests.pod_spec_digest(spec),
        "pod settings": spec_digests.pod_settings_digest(spec),
        "first node": spec_digests.first_node_digest(spec, inputs()),
        "storage": spec_digests.storage_digest(spec),
        "scanner": spec_digests.scanner_digest(spec, "operator:1"),
        "restore": spec_digests.restore_digest(spec),
    } == {
        "revision": "248b519d51600d7a",
        "revision settings": "5af39c550acf3cca",
        "pod spec": "9e7edb2ab2317459",
        "pod settings": "3dcd7a35e4d0bc40",
        "first node": "37aa46308c6f92e3",
        "storage": "c01809c41ba6c905",
        "scanner": "402437bbb09fd1c3",
        "restore": "bdcc97d6edb7a918",
    }
