{{- if .Values.crd.install }}
{{- /* The CRDs are templates, because Helm never upgrades files in crds/. Helm keeps them on uninstall, because
       deleting a CRD would delete every network. */ -}}
{{- range $path, $_ := .Files.Glob "files/ccf.dev_*.yaml" }}
{{- $crd := $.Files.Get $path | fromYaml }}
{{- $_ := set $crd.metadata "annotations" (include "ccf-operator.keepAnnotations" $ | fromYaml) }}
{{- $_ := set $crd.metadata "labels" (include "ccf-operator.labels" $ | fromYaml) }}
---
{{ toYaml $crd }}
{{- end }}
{{- end }}
