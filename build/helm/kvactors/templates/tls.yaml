{{- if .Values.tls.enabled }}
{{- $name := include "kvactors.fullname" . }}
apiVersion: v1
kind: ConfigMap
{{ include "kvactors.metadata" (list . "-tls") }}
data:
  SCHEME: https
  ETCD_CERT_FILE: /tls/tls.crt
  ETCD_KEY_FILE: /tls/tls.key
  {{- if .Values.tls.clientAuth }}
  ETCD_TRUSTED_CA_FILE: /tls/ca.crt
  ETCD_CLIENT_CERT_AUTH: "true"  # clients present a certificate; its common name is the user
  {{- end }}
  ETCD_PEER_CERT_FILE: /tls/tls.crt
  ETCD_PEER_KEY_FILE: /tls/tls.key
  ETCD_PEER_TRUSTED_CA_FILE: /tls/ca.crt
  ETCD_PEER_CLIENT_CERT_AUTH: "true"
  {{- $flags := include "kvactors.flags" . | fromJson }}
  {{- if not (or (get $flags "peer-cert-allowed-cn") (include "kvactors.hasVariable" (list . "^ETCD_PEER_CERT_ALLOWED_CN$"))) }}
  ETCD_PEER_CERT_ALLOWED_HOSTNAME: {{ include "kvactors.peerName" . | quote }}  # keeps out users, and the members of other namespaces
  {{- end }}
  ETCD_EXPERIMENTAL_PEER_SKIP_CLIENT_SAN_VERIFICATION: "true"  # a pod's address is in no certificate
  # For etcdctl inside a pod: kubectl exec {{ $name }}-0 -- etcdctl endpoint status
  ETCDCTL_ENDPOINTS: https://localhost:2379
  ETCDCTL_CACERT: /tls/ca.crt
  ETCDCTL_CERT: /tls/tls.crt
  ETCDCTL_KEY: /tls/tls.key
{{- if (.Values.tls.issuerRef).name }}
{{- $namespace := .Release.Namespace }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
{{ include "kvactors.metadata" (list . "") }}
spec:
  secretName: {{ include "kvactors.tlsSecret" . | quote }}
  issuerRef:
    {{- toYaml .Values.tls.issuerRef | nindent 4 }}
  commonName: {{ include "kvactors.commonName" . | quote }}
  dnsNames:
    - "*.{{ $name }}.{{ $namespace }}.svc"
    - "*.{{ $name }}.{{ $namespace }}.svc.cluster.local"
    - {{ $name }}-client
    - {{ $name }}-client.{{ $namespace }}
    - {{ $name }}-client.{{ $namespace }}.svc
    - {{ $name }}-client.{{ $namespace }}.svc.cluster.local
    - localhost
  usages: [digital signature, server auth, client auth]
  privateKey: { algorithm: ECDSA, size: 256 }
{{- end }}
{{- end }}
