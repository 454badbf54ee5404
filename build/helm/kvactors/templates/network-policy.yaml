{{- $limitsClients := .Values.networkPolicy.enabled -}}
{{- $guardsPeers := and (kindIs "invalid" .Values.networkPolicy.enabled) (include "kvactors.password" . | fromJson) -}}
{{- if or $limitsClients $guardsPeers }}
# Only members reach the peer port.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "kvactors.metadata" (list . "") }}
spec:
  {{- if $limitsClients }}
  podSelector: { matchLabels: { {{ include "kvactors.selector" . }} } }
  {{- else }}
  # Policies add up, so this one must not open the client port of a pod without a password.
  podSelector: { matchLabels: { {{ include "kvactors.selector" . }}, kvactors/password: "true" } }
  {{- end }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector: { matchLabels: { {{ include "kvactors.selector" . }} } }
    - ports:
        {{- range include "kvactors.clientPorts" . | fromYamlArray }}
        - { port: {{ .port }}, protocol: {{ .protocol | default "TCP" }} }
        {{- end }}
      {{- if $limitsClients }}
      from:
        - podSelector: { matchLabels: { app.kubernetes.io/name: "{{ include "kvactors.fullname" . }}.test" } }
        {{- with .Values.networkPolicy.clients }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- end }}
    - ports:
        - { port: 2381, protocol: TCP }
{{- end }}
