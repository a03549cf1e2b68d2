{{- /* A template cannot test the installer's permissions, and a forbidden `lookup` fails the release. With `Auto`, an
       upgrade therefore adds no policies, and looks them up only if the previous revision rendered them. */ -}}
{{- define "ccf-operator.installsDeletionPolicies" -}}
{{- $values := default dict .Values.deletionProtection }}
{{- $mode := dig "policies" "Auto" $values }}
{{- $served := .Capabilities.APIVersions.Has "admissionregistration.k8s.io/v1/ValidatingAdmissionPolicy" }}
{{- /* Without a cluster, `helm template` knows no kinds, so the Kubernetes version decides. */}}
{{- if not (include "ccf-operator.hasCluster" .) }}
{{- $served = or $served (semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version) }}
{{- end }}
{{- $isTenant := and .Values.watchNamespaces (not .Values.crd.install) }}
{{- if eq $mode "Always" }}yes
{{- else if and (eq $mode "Auto") $served (not $isTenant) }}
{{- $name := printf "%s-%s" .Release.Namespace (include "ccf-operator.fullname" .) }}
{{- /* Every release has this ClusterRole. The lookup is empty for a new release, and without a cluster. */}}
{{- $role := lookup "rbac.authorization.k8s.io/v1" "ClusterRole" "" (printf "%s-machines" $name) }}
{{- if or .Release.IsInstall (not $role) }}yes
{{- else if include "ccf-operator.renderedDeletionPolicies" $role }}
{{- /* That revision may have failed to create them. */}}
{{- if lookup "admissionregistration.k8s.io/v1" "ValidatingAdmissionPolicy" "" (printf "%s-protect-networks" $name) }}yes{{ end }}
{{- end }}
{{- end }}
{{- end }}

{{- /* The patch guard follows the same rules, but has its own record. An installer who may update the deletion policies
       of an earlier release may lack the permission to create another policy. */ -}}
{{- define "ccf-operator.installsPatchGuard" -}}
{{- if include "ccf-operator.installsDeletionPolicies" . }}
{{- $values := default dict .Values.deletionProtection }}
{{- if eq (dig "policies" "Auto" $values) "Always" }}yes
{{- else }}
{{- $name := printf "%s-%s" .Release.Namespace (include "ccf-operator.fullname" .) }}
{{- $role := lookup "rbac.authorization.k8s.io/v1" "ClusterRole" "" (printf "%s-machines" $name) }}
{{- if or .Release.IsInstall (not $role) }}yes
{{- else if eq (dig "annotations" "ccf.dev/patch-guard" "" $role.metadata) "true" }}
{{- if lookup "admissionregistration.k8s.io/v1" "ValidatingAdmissionPolicy" "" (printf "%s-patch-guard" $name) }}yes{{ end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Takes the release's ClusterRole. Version 0.3.0 did not annotate it, and rendered the policies if the cluster served
       them at that time. Kubernetes creates the role of their controller when it begins to serve them. */ -}}
{{- define "ccf-operator.renderedDeletionPolicies" -}}
{{- if eq (dig "labels" "app.kubernetes.io/version" "" .metadata) "0.3.0" }}
{{- $controller := lookup "rbac.authorization.k8s.io/v1" "ClusterRole" "" "system:controller:validatingadmissionpolicy-status-controller" }}
{{- $servedSince := dig "metadata" "creationTimestamp" "" $controller }}
{{- range .metadata.managedFields }}
{{- if ge (default "" .time) $servedSince }}yes{{ end }}
{{- end }}
{{- else if eq (dig "annotations" "ccf.dev/deletion-policies" "" .metadata) "true" }}yes
{{- end }}
{{- end }}
