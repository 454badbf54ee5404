{{- $name := include "kvactors.fullname" . -}}
{{- $scheme := .Values.tls.enabled | ternary "https" "http" -}}
{{- $endpoints := list (printf "%s://%s-client:2379" $scheme $name) -}}
{{- range until (int .Values.replicaCount) -}}
{{- $endpoints = append $endpoints (printf "%s://%s-%d.%s.%s.svc:2379" $scheme $name . $name $.Release.Namespace) -}}
{{- end -}}
# helm test: a linearizable read through the clients' Service, and at each member.
apiVersion: v1
kind: Pod
metadata:
  name: "{{ $name }}-test"
  namespace: {{ .Release.Namespace | quote }}
  labels: { app.kubernetes.io/name: "{{ $name }}.test" }
  annotations: { helm.sh/hook: test, helm.sh/hook-delete-policy: "before-hook-creation,hook-succeeded" }
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  {{- include "kvactors.podFields" . | nindent 2 }}
  containers:
    - name: test
      {{- include "kvactors.image" . | nindent 6 }}
      command: [etcdctl, --dial-timeout=30s, --command-timeout=30s, "--endpoints={{ join "," $endpoints }}", endpoint, health]
      env:
        - { name: ETCDCTL_API, value: "3" }
        {{- if .Values.tls.enabled }}
        - { name: ETCDCTL_CACERT, value: /tls/ca.crt }
        - { name: ETCDCTL_CERT, value: /tls/tls.crt }
        - { name: ETCDCTL_KEY, value: /tls/tls.key }
        {{- end }}
        {{- with include "kvactors.password" . | fromJson }}
        - { name: ETCDCTL_USER, value: root }
        - { name: ETCDCTL_PASSWORD, valueFrom: { secretKeyRef: { name: {{ quote .name }}, key: {{ quote .key }} } } }
        {{- end }}
      resources:
        requests: { cpu: 10m, memory: 64Mi }
        limits: { memory: 128Mi }
      {{- include "kvactors.containerSecurity" . | nindent 6 }}
      volumeMounts:
        - { name: tls, mountPath: /tls, readOnly: true }
  volumes:
    - name: tls
      secret: { secretName: {{ include "kvactors.tlsSecret" . | quote }}, optional: {{ not .Values.tls.enabled }}, defaultMode: 0440 }
