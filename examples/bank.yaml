# This example shows the most common settings. Any two of its three recovery members can recover the service. Create the
# ConfigMaps first:
#
#   kubectl create configmap bank-members \
#     --from-file=alice_cert.pem --from-file=alice_enc_pubk.pem \
#     --from-file=bob_cert.pem --from-file=bob_enc_pubk.pem \
#     --from-file=carol_cert.pem --from-file=carol_enc_pubk.pem \
#     --from-file=operator_cert.pem
#   kubectl create configmap bank-constitution \
#     --from-file=actions.js --from-file=apply.js --from-file=resolve.js --from-file=validate.js
apiVersion: ccf.dev/v1alpha1
kind: CCFNetwork
metadata:
  name: bank
spec:
  nodes: 5
  image: registry.example/ccf-app:7.0.34
  imagePullSecrets: [{name: registry-credentials}]
  command: [/opt/ccf/bin/js_generic]

  # members, constitution and recoveryThreshold are initial values. After the service is created, you change them with
  # governance proposals.
  members:
    - name: alice
      certificate: {configMapKeyRef: {name: bank-members, key: alice_cert.pem}}
      encryptionPublicKey: {configMapKeyRef: {name: bank-members, key: alice_enc_pubk.pem}}
    - name: bob
      certificate: {configMapKeyRef: {name: bank-members, key: bob_cert.pem}}
      encryptionPublicKey: {configMapKeyRef: {name: bank-members, key: bob_enc_pubk.pem}}
    - name: carol
      certificate: {configMapKeyRef: {name: bank-members, key: carol_cert.pem}}
      encryptionPublicKey: {configMapKeyRef: {name: bank-members, key: carol_enc_pubk.pem}}
    - name: operator # This member has no encryption key, so it holds no recovery share.
      certificate: {configMapKeyRef: {name: bank-members, key: operator_cert.pem}}
      data: {is_operator: true}
  constitution:
    configMapRef: {name: bank-constitution}
    files: [actions.js, validate.js, resolve.js, apply.js]
  recoveryThreshold: 2

  # The operator uses the key of the member `operator` to replace failed nodes automatically. It needs a Role and a
  # RoleBinding to read this Secret (docs/operate/operator-member.md). To create the Secret, run:
  #   kubectl create secret tls bank-operator --cert=operator_cert.pem --key=operator_privk.pem
  governance: {operatorMember: {secretRef: {name: bank-operator}}}

  storage:
    size: 50Gi
    storageClassName: fast
    accessMode: ReadWriteOnce # ReadWriteOncePod disables scrubbing and starting from snapshots.

  recovery:
    mode: Automatic
    quorumLossWindow: 30s
    startDeadline: 10m
    candidateDeadline: 30m # Increase this for a large ledger. It also scales the time limit of a replay.

  certificates: {nodeValidityDays: 180, serviceValidityDays: 365, subjectAltNames: ["dNSName:bank.example.com"]}
  clientInterface: {httpConfiguration: {maxBodySize: 2MB}}
  consensus: {messageTimeout: 100ms, electionTimeout: 5000ms}
  ledger: {chunkSize: 20MB}
  ledgerSignatures: {txCount: 5000, delay: 500ms}

  pods:
    resources:
      requests: {cpu: "1", memory: 2Gi}
      limits: {memory: 4Gi}
    nodeSelector: {example.com/dedicated: ccf}
    tolerations:
      - {key: example.com/dedicated, operator: Exists, effect: NoSchedule}
    hostSpread: Required
    zoneSpread: Required
