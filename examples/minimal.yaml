# The least one writes. Everything else has a default: `kubectl explain ccfnetwork.spec`.
#
# The consortium's files, which are public, go into two ConfigMaps first:
#
#   kubectl create configmap bank-members --from-file=alice_cert.pem --from-file=alice_enc_pubk.pem
#   kubectl create configmap bank-constitution \
#     --from-file=actions.js --from-file=apply.js --from-file=resolve.js --from-file=validate.js
#
# Members' private keys never come near the cluster. CCF's keygenerator.sh makes keys; its own sample constitution is a
# start for the second.
apiVersion: ccf.dev/v1alpha1
kind: CCFNetwork
metadata:
  name: bank
spec:
  image: registry.example/ccf-app:7.0.24 # see docs/how-to/build-a-ccf-image.md
  members:
    - name: alice
      certificate: {configMapKeyRef: {name: bank-members, key: alice_cert.pem}}
      encryptionPublicKey: {configMapKeyRef: {name: bank-members, key: alice_enc_pubk.pem}}
  constitution: {configMapRef: {name: bank-constitution}}
