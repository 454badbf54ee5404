{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "kvactors.metadata" (list . "") }}
spec:
  podSelector: { matchLabels: { {{ include "kvactors.selector" . }} } }
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector: { matchLabels: { {{ include "kvactors.selector" . }} } }
    - from:
        - podSelector: { matchLabels: { app.kubernetes.io/name: "{{ include "kvactors.fullname" . }}.test" } }
        {{- with .Values.networkPolicy.clients }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      ports:
        {{- range include "kvactors.clientPorts" . | fromYamlArray }}
        - { port: {{ .port }}, protocol: {{ .protocol | default "TCP" }} }
        {{- end }}
    - ports:
        - { port: 2381, protocol: TCP }
{{- end }}
