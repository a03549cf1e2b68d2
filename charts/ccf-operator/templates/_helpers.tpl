{{- define "ccf-operator.name" -}}
{{- default .Chart.Name .Values.nameOverride | trunc 63 | trimSuffix "-" }}
{{- end }}

{{- define "ccf-operator.fullname" -}}
{{- if .Values.fullnameOverride }}
{{- .Values.fullnameOverride | trunc 63 | trimSuffix "-" }}
{{- else if contains (include "ccf-operator.name" .) .Release.Name }}
{{- .Release.Name | trunc 63 | trimSuffix "-" }}
{{- else }}
{{- printf "%s-%s" .Release.Name (include "ccf-operator.name" .) | trunc 63 | trimSuffix "-" }}
{{- end }}
{{- end }}

{{- define "ccf-operator.selectorLabels" -}}
app.kubernetes.io/name: {{ include "ccf-operator.name" . }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "ccf-operator.labels" -}}
{{ include "ccf-operator.selectorLabels" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end }}

{{- /* One name for each operator that has networks of its own: of its Deployment, its Lease and its budget. */ -}}
{{- define "ccf-operator.shardNames" -}}
{{- $name := include "ccf-operator.fullname" . }}
{{- $names := list }}
{{- range $shard := until (int (default 1 .Values.shards)) }}
{{- $names = append $names (printf "%s-shard-%d" ($name | trunc 52 | trimSuffix "-") $shard) }}
{{- end }}
{{- if eq (len $names) 1 }}
{{- $names = list $name }}
{{- end }}
{{- toJson $names }}
{{- end }}

{{- define "ccf-operator.serviceAccountName" -}}
{{- default (include "ccf-operator.fullname" .) .Values.serviceAccount.name }}
{{- end }}

{{- define "ccf-operator.image" -}}
{{- if .Values.image.digest -}}
{{ printf "%s@%s" .Values.image.repository .Values.image.digest }}
{{- else -}}
{{ printf "%s:%s" .Values.image.repository (default .Chart.AppVersion .Values.image.tag) }}
{{- end -}}
{{- end }}

{{- define "ccf-operator.imagePullSecrets" -}}
{{- with .Values.imagePullSecrets }}
imagePullSecrets:
{{- range . }}
  - name: {{ . }}
{{- end }}
{{- end }}
{{- end }}

{{- define "ccf-operator.podSecurityContext" -}}
runAsNonRoot: true
runAsUser: 65532
runAsGroup: 65532
seccompProfile:
  type: RuntimeDefault
{{- end }}

{{- define "ccf-operator.securityContext" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities:
  drop: [ALL]
{{- end }}

{{- /* `helm upgrade --reuse-values` brings none of the values that are new in a chart. */ -}}
{{- define "ccf-operator.makesNetworkPolicies" -}}
{{- if (default (dict "enabled" true) .Values.networkPolicies).enabled }}yes{{ end }}
{{- end }}

{{- /* What the operator does with the objects of networks: in every watched namespace. */ -}}
{{- define "ccf-operator.rules" -}}
- apiGroups: [ccf.dev]
  resources: [ccfnetworks]
  verbs: [get, list, watch, patch]
- apiGroups: [ccf.dev]
  resources: [ccfnetworks/status]
  verbs: [update]
# People's decisions about recoveries: read, and answered in their status. Making one is a person's right alone.
- apiGroups: [ccf.dev]
  resources: [ccfrecoverydecisions]
  verbs: [get, list, watch]
- apiGroups: [ccf.dev]
  resources: [ccfrecoverydecisions/status]
  verbs: [patch]
- apiGroups: [ccf.dev]
  resources: [ccfbackups]
  verbs: [get, list, watch, create, delete]
- apiGroups: [ccf.dev]
  resources: [ccfbackupschedules]
  verbs: [get, list, watch]
- apiGroups: [ccf.dev]
  resources: [ccfbackups/status, ccfbackupschedules/status]
  verbs: [patch]
# Owner references that block the owner's deletion (admission plugin OwnerReferencesPermissionEnforcement).
- apiGroups: [ccf.dev]
  resources: [ccfnetworks/finalizers]
  verbs: [update]
- apiGroups: [""]
  resources: [pods]
  verbs: [get, list, watch, create, patch, delete]
# Which version of CCF an image holds is printed by its own program (`--version`), and stands in the pod's log alone.
# So does what a joiner attests that the service has refused.
- apiGroups: [""]
  resources: [pods/log]
  verbs: [get]
- apiGroups: [""]
  resources: [configmaps]
  verbs: [get, list, watch, create, patch, delete]
# No delete: a volume that may hold a ledger is never deleted by the operator. Patched to note what is on a volume, and
# to have it grow when spec.storage.size is raised. Whether its storage class allows that the API server knows: storage
# classes are not read.
- apiGroups: [""]
  resources: [persistentvolumeclaims]
  verbs: [get, list, watch, create, patch]
# Backups, and copies before a recovery. Deleted only by the retention of a schedule, where the values allow it.
- apiGroups: [snapshot.storage.k8s.io]
  resources: [volumesnapshots]
  verbs: [get, create{{ if .Values.pruneVolumeSnapshots }}, delete{{ end }}]
- apiGroups: [""]
  resources: [services]
  verbs: [get, list, watch, create, patch]
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [networking.k8s.io]
  resources: [networkpolicies]
  verbs: {{ if include "ccf-operator.makesNetworkPolicies" . }}[get, list, watch, create, patch]{{ else }}[get, list, watch, delete]{{ end }}
# Listed for what members' plugins report of recovery shares, which CCF tells to nobody else, and for what keeps a pod
# or a claim that does not come further.
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [list, create]
{{- end }}
