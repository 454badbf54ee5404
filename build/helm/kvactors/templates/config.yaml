# ETCD_ variables for all members.
apiVersion: v1
kind: ConfigMap
{{ include "kvactors.metadata" (list . "") }}
data:
  SCHEME: http
{{- with .Values.hocon }}
---
apiVersion: v1
kind: ConfigMap
{{ include "kvactors.metadata" (list $ "-hocon") }}
data:
  kvactors.conf: {{ quote . }}
{{- end }}
