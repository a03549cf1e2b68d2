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

{{- /* Helm reads a value that consists of digits as a number, and would print a large one with an exponent. */ -}}
{{- define "ccf-operator.text" -}}
{{- if kindIs "string" . }}{{ . }}{{ else }}{{ int64 . }}{{ end }}
{{- end }}

{{- /* Returns the watched namespaces, separated by commas. */ -}}
{{- define "ccf-operator.watchNamespaces" -}}
{{- range $index, $namespace := .Values.watchNamespaces }}
{{- if $index }},{{ end }}{{ include "ccf-operator.text" $namespace }}
{{- end }}
{{- end }}

{{- /* Returns the name of the RoleBinding in each watched namespace. */ -}}
{{- define "ccf-operator.roleBindingName" -}}
{{ .Release.Namespace }}-{{ include "ccf-operator.fullname" . }}-networks
{{- end }}

{{- /* Returns a value if the renderer knows a cluster's kinds. Plain `helm template` does not. */ -}}
{{- define "ccf-operator.hasCluster" -}}
{{- if .Capabilities.APIVersions.Has "apps/v1/Deployment" }}yes{{ end }}
{{- end }}

{{- define "ccf-operator.selectorLabels" -}}
app.kubernetes.io/name: {{ include "ccf-operator.name" . | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "ccf-operator.labels" -}}
{{ include "ccf-operator.selectorLabels" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end }}

{{- /* Flux can add the commit to the chart's version after a "+". Pods omit it, or every commit would restart them. */ -}}
{{- define "ccf-operator.podLabels" -}}
{{- $chart := printf "%s-%s" .Chart.Name (.Chart.Version | splitList "+" | first) }}
{{- set (include "ccf-operator.labels" . | fromYaml) "helm.sh/chart" $chart | toYaml }}
{{- end }}

{{- /* Returns one name for each shard. It names the shard's Deployment, Lease and PodDisruptionBudget. */ -}}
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
{{ printf "%s:%s" .Values.image.repository (default .Chart.AppVersion .Values.image.tag | include "ccf-operator.text") }}
{{- end -}}
{{- end }}

{{- define "ccf-operator.imagePullSecrets" -}}
{{- with .Values.imagePullSecrets }}
imagePullSecrets:
{{- range . }}
  - name: {{ . | quote }}
{{- end }}
{{- end }}
{{- end }}

{{- define "ccf-operator.podSecurityContext" -}}
runAsNonRoot: true
{{- if ne (default "Fixed" .Values.userAssignment) "Platform" }}
runAsUser: 65532
runAsGroup: 65532
{{- end }}
seccompProfile:
  type: RuntimeDefault
{{- end }}

{{- define "ccf-operator.securityContext" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities:
  drop: [ALL]
{{- end }}

{{- /* `helm upgrade --reuse-values` omits values that the previous chart lacks, so this needs a default. */ -}}
{{- define "ccf-operator.makesNetworkPolicies" -}}
{{- if dig "enabled" true (default dict .Values.networkPolicies) }}yes{{ end }}
{{- end }}

{{- /* Helm, Argo CD and Flux each need their own annotation to keep an object that is no longer in the source. */ -}}
{{- define "ccf-operator.keepAnnotations" -}}
helm.sh/resource-policy: keep
argocd.argoproj.io/sync-options: Prune=false,Delete=false
kustomize.toolkit.fluxcd.io/prune: disabled
{{- end }}

{{- /* Takes an API group, resources and operations. The defaults are explicit, so that no tool reports them as drift. */ -}}
{{- define "ccf-operator.matchRequests" -}}
matchPolicy: Equivalent
namespaceSelector: {}
objectSelector: {}
resourceRules:
  - apiGroups: [{{ first . | quote }}]
    apiVersions: ["*"]
    resources: [{{ index . 1 }}]
    operations: [{{ last . }}]
    scope: "*"
{{- end }}

{{- /* Takes the CEL variable of a network. This is the rule of `is_protected` in model/deletion_policy.py. */ -}}
{{- define "ccf-operator.isProtected" -}}
{{ . }}.spec.?deletionProtection.orValue({{ . }}.metadata.?labels[?'ccf.dev/development'].orValue('') != 'true'
{{- " " }}&& {{ . }}.metadata.?labels[?'ccf.dev/drill'].orValue('') != {{ . }}.metadata.name)
{{- end }}

{{- /* Takes the CEL variable of a network. `kubectl ccf check` recognizes the message by "spec.deletionProtection". */ -}}
{{- define "ccf-operator.deletionRefusal" -}}
'CCFNetwork ' + {{ . }}.metadata.name + ' is protected from deletion. If a forced sync caused this request, correct
{{- " " }}the manifest. To delete the network, first set spec.deletionProtection to false. With Flux or Argo CD, sync that
{{- " " }}change before the commit that removes the network. Otherwise, run: kubectl patch ccf ' + {{ . }}.metadata.name
{{- " " }}+ ' -n ' + request.namespace + ' --type merge -p \'{"spec":{"deletionProtection":false}}\''
{{- end }}

{{- /* The RBAC rules that the operator needs in every watched namespace. */ -}}
{{- define "ccf-operator.rules" -}}
- apiGroups: [ccf.dev]
  resources: [ccfnetworks]
  verbs: [get, list, watch, patch]
- apiGroups: [ccf.dev]
  resources: [ccfnetworks/status]
  verbs: [update]
# The operator reads recovery decisions and updates their status. Only administrators can create them.
- apiGroups: [ccf.dev]
  resources: [ccfrecoverydecisions]
  verbs: [get, list, watch]
- apiGroups: [ccf.dev]
  resources: [ccfrecoverydecisions/status]
  verbs: [patch]
# The operator annotates each backup that it starts, so that it recognizes the object after a cluster restore.
- apiGroups: [ccf.dev]
  resources: [ccfbackups]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [ccf.dev]
  resources: [ccfbackupschedules, ccfarchives]
  verbs: [get, list, watch]
- apiGroups: [ccf.dev]
  resources: [ccfbackups/status, ccfbackupschedules/status, ccfarchives/status]
  verbs: [patch]
# The OwnerReferencesPermissionEnforcement admission plugin requires this for owner references that block deletion.
- apiGroups: [ccf.dev]
  resources: [ccfnetworks/finalizers]
  verbs: [update]
- apiGroups: [""]
  resources: [pods]
  verbs: [get, list, watch, create, patch, delete]
# The operator reads pod logs to get the CCF version of an image, the attestation of a joining node that the service
# rejected, and the cause of an abort. None of them is available elsewhere.
- apiGroups: [""]
  resources: [pods/log]
  verbs: [get]
- apiGroups: [""]
  resources: [configmaps]
  verbs: [get, list, watch, create, patch, delete]
# The operator never deletes a PVC, because it may hold a ledger. It patches PVCs to annotate their contents, and to
# expand them when spec.storage.size increases. The API server checks whether expansion is allowed, so the operator does
# not read StorageClasses.
- apiGroups: [""]
  resources: [persistentvolumeclaims]
  verbs: [get, list, watch, create, patch]
# The operator creates VolumeSnapshots for backups and before a recovery. It deletes them only for the retention of a
# schedule, and only if pruneVolumeSnapshots is true.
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
# The operator chooses resources for its helper pods that the namespace's LimitRanges allow.
- apiGroups: [""]
  resources: [limitranges]
  verbs: [list]
# The operator lists events to find out why a pod or a PVC is stuck. It also reads the events in which members' plugins
# report recovery shares, because CCF reports the count only to the submitter.
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [list, create]
# The operator removes the finalizer from its RoleBinding in a namespace that is or was in watchNamespaces.
- apiGroups: [rbac.authorization.k8s.io]
  resources: [rolebindings]
  resourceNames: [{{ include "ccf-operator.roleBindingName" . | quote }}]
  verbs: [get, patch]
{{- end }}
