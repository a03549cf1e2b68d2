{{- if include "ccf-operator.installsPatchGuard" . }}
{{- $name := printf "%s-%s-patch-guard" .Release.Namespace (include "ccf-operator.fullname" .) }}
{{- $labels := include "ccf-operator.labels" . }}
{{- /* The guard outlives the release. Otherwise, an installer who may not delete policies could not take over with
       `Never`, roll back or uninstall. */}}
{{- $keep := include "ccf-operator.keepAnnotations" . }}
{{- /* The expressions must agree with operator/ccf_operator/model/patch_guard.py. `kubectl ccf check` recognizes the
       policy by this text, and by the quoted user name in its first condition. */}}
{{- $refusal := "The update would stop a running CCF node" }}
{{- $advice := "Limit the mutating webhook or policy that makes this change to CREATE requests." }}
# Mutating admission runs again when the operator changes a pod's labels. If it changes an image, the kubelet kills the
# container, and a CCF node never restarts. Validation follows mutation in the same request, so this policy sees the
# change. It matches only the operator's requests.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name | quote }}
  labels: {{- $labels | nindent 4 }}
  annotations: {{- $keep | nindent 4 }}
spec:
  # With Fail, an error in this policy could block the pod updates of every user in the cluster.
  failurePolicy: Ignore
  matchConstraints: {{- include "ccf-operator.matchRequests" (list "" "pods" "UPDATE") | nindent 4 }}
  matchConditions:
    - name: operator
      expression: request.userInfo.username == 'system:serviceaccount:{{ .Release.Namespace }}:{{ include "ccf-operator.serviceAccountName" . }}'
  variables:
    - name: isHelper
      expression: >-
        oldObject.metadata.?labels[?'ccf.dev/role'].orValue('') in
        ['backfill', 'comparer', 'copier', 'probe', 'restorer', 'scanner', 'scrubber', 'sender', 'verifier']
    - name: isStopping
      expression: >-
        has(oldObject.metadata.deletionTimestamp) ||
        oldObject.?status.?containerStatuses.orValue([]).exists(c, c.name == 'ccf' && c.?state.?terminated.hasValue())
    - name: isGuarded
      expression: >-
        oldObject.spec.containers.exists(c, c.name == 'ccf') && !variables.isHelper && !variables.isStopping &&
        size(oldObject.spec.?schedulingGates.orValue([])) == 0
    - name: before
      expression: oldObject.spec.?initContainers.orValue([]) + oldObject.spec.containers
    # The API server has already refused an update that adds, removes or renames a container.
    - name: after
      expression: object.spec.?initContainers.orValue([]) + object.spec.containers
    - name: imageChanges
      expression: >-
        variables.before.filter(old, variables.after.exists(c, c.name == old.name && c.image != old.image)).map(old,
        'the image of container ' + old.name + ' from ' + old.image + ' to ' +
        variables.after.filter(c, c.name == old.name)[0].image)
    - name: deadlineChanges
      expression: >-
        object.spec.?activeDeadlineSeconds.orValue(0) == oldObject.spec.?activeDeadlineSeconds.orValue(0) ? [] :
        ['activeDeadlineSeconds to ' + string(object.spec.?activeDeadlineSeconds.orValue(0))]
  validations:
    - expression: "!variables.isGuarded || size(variables.imageChanges) + size(variables.deadlineChanges) == 0"
      reason: Forbidden
      messageExpression: >-
        '{{ $refusal }}, because it changes ' +
        (variables.imageChanges + variables.deadlineChanges).join(', and ') +
        '. {{ $advice }}'
      # The API server uses this message if the other one is too long.
      message: {{ $refusal }}, because it changes an image or activeDeadlineSeconds. {{ $advice }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name | quote }}
  labels: {{- $labels | nindent 4 }}
  annotations: {{- $keep | nindent 4 }}
spec:
  policyName: {{ $name }}
  validationActions: [Deny]
{{- end }}
