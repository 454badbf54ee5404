{{- $name := include "kvactors.fullname" . | quote -}}
apiVersion: v1
kind: ServiceAccount
{{ include "kvactors.metadata" (list . "") }}
  {{- with .Values.serviceAccount.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
---
# The members may read the StatefulSet's replica count, and nothing else.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ include "kvactors.metadata" (list . "") }}
rules:
  - { apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ $name }}], verbs: [get] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
{{ include "kvactors.metadata" (list . "") }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects:
  - { kind: ServiceAccount, name: {{ $name }} }
