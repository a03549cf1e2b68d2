{{- if .Values.uninstallGuard.enabled }}
# This hook blocks the uninstall while networks exist. Without the operator, a deleted network stays stuck on its
# finalizer, and a network that loses quorum is not recovered.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "ccf-operator.fullname" . | trunc 47 }}-uninstall-guard
  namespace: {{ .Release.Namespace }}
  labels: {{- include "ccf-operator.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-delete
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 120
  template:
    metadata:
      labels:
        {{- $name := printf "%s-uninstall-guard" (include "ccf-operator.name" .) }}
        {{- $own := dict "app.kubernetes.io/name" $name "app.kubernetes.io/instance" .Release.Name }}
        {{- merge $own (default dict .Values.podLabels) | toYaml | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      restartPolicy: Never
      serviceAccountName: {{ include "ccf-operator.serviceAccountName" . }}
      {{- include "ccf-operator.imagePullSecrets" . | nindent 6 }}
      securityContext: {{- include "ccf-operator.podSecurityContext" . | nindent 8 }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      containers:
        - name: guard
          image: {{ include "ccf-operator.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [python3, -E, -u, -B, -m, ccf_operator.uninstall]
          env:
            - name: CCF_OPERATOR_WATCH_NAMESPACES
              value: {{ join "," .Values.watchNamespaces | quote }}
            {{- if .Values.watchNamespaces }}
            - name: CCF_OPERATOR_ROLE_BINDING
              value: {{ .Release.Namespace }}-{{ include "ccf-operator.fullname" . }}-networks
            {{- end }}
            - name: CCF_OPERATOR_KEEP
              value: helm rollback {{ .Release.Name }} {{ .Release.Revision }} --namespace {{ .Release.Namespace }}
            {{- /* The hook needs the operator's proxy. A resourceFieldRef can name a container that this pod lacks. */}}
            {{- range .Values.extraEnv }}
            {{- if not (hasKey (default dict .valueFrom) "resourceFieldRef") }}
            {{- list . | toYaml | nindent 12 }}
            {{- end }}
            {{- end }}
          resources: {{- toYaml (default .Values.resources .Values.uninstallGuard.resources) | nindent 12 }}
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext: {{- include "ccf-operator.securityContext" . | nindent 12 }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with (default dict .Values.affinity).nodeAffinity }}
      affinity:
        nodeAffinity: {{- toYaml . | nindent 10 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
