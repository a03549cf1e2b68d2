# This example sets only the required fields. To see the other fields, run `kubectl explain ccfnetwork.spec`.
#
# First, create two ConfigMaps with the member's public files and the constitution:
#
#   kubectl create configmap bank-members --from-file=alice_cert.pem --from-file=alice_enc_pubk.pem
#   kubectl create configmap bank-constitution \
#     --from-file=actions.js --from-file=apply.js --from-file=resolve.js --from-file=validate.js
#
# Keep the members' private keys outside the cluster. You can generate keys with CCF's keygenerator.sh, and use CCF's
# sample constitution as a starting point.
apiVersion: ccf.dev/v1alpha1
kind: CCFNetwork
metadata:
  name: bank
spec:
  image: registry.example/ccf-app:7.0.34 # see docs/get-started/build-a-ccf-image.md
  members:
    - name: alice
      certificate: {configMapKeyRef: {name: bank-members, key: alice_cert.pem}}
      encryptionPublicKey: {configMapKeyRef: {name: bank-members, key: alice_enc_pubk.pem}}
  constitution: {configMapRef: {name: bank-constitution}}
