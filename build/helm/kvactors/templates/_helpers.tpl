{{/* The name of the StatefulSet, whose pods need 11 more characters in a label. */}}
{{- define "kvactors.fullname" -}}
{{- $name := .Values.nameOverride | default .Chart.Name | lower -}}
{{- $full := contains $name .Release.Name | ternary .Release.Name (printf "%s-%s" .Release.Name $name) -}}
{{- .Values.fullnameOverride | default $full | trunc 52 | trimSuffix "-" -}}
{{- end -}}

{{/* A selector cannot change, and that of kvactors.yaml has only this label. So its value is the full name, which is unique in the namespace. */}}
{{- define "kvactors.selector" -}}
app.kubernetes.io/name: {{ include "kvactors.fullname" . | quote }}
{{- end -}}

{{- define "kvactors.labels" -}}
{{ include "kvactors.selector" . }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service | quote }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | trunc 63 | quote }}
{{- end -}}

{{/* Takes a list of the context and the suffix of the name. The labels come last, so that a caller can add some. */}}
{{- define "kvactors.metadata" -}}
{{- $root := first . -}}
metadata:
  name: {{ print (include "kvactors.fullname" $root) (last .) | quote }}
  namespace: {{ $root.Release.Namespace | quote }}
  labels:
    {{- include "kvactors.labels" $root | nindent 4 }}
{{- end -}}

{{- define "kvactors.image" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
{{- end -}}

{{- define "kvactors.containerSecurity" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end -}}

{{/* The fields that the members' pods share with the pod of helm test. */}}
{{- define "kvactors.podFields" -}}
securityContext:
  {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" }}
{{- with get $.Values $field }}
{{ $field }}:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- end -}}

{{- define "kvactors.tlsSecret" -}}
{{- .Values.tls.existingSecret | default (printf "%s-tls" (include "kvactors.fullname" .)) -}}
{{- end -}}

{{/* A name that only the certificates of this release's members have, even if other namespaces share the issuer. */}}
{{- define "kvactors.peerName" -}}
{{- $name := include "kvactors.fullname" . -}}
{{- printf "%s-0.%s.%s.svc" $name $name .Release.Namespace -}}
{{- end -}}

{{/*
The common name of the members' certificate, which is also a user's name. A new one has the namespace, and at most 64 characters.
An existing one stays, because running members may admit only that. Without a cluster, any certificate may be an existing one.
*/}}
{{- define "kvactors.commonName" -}}
{{- $name := include "kvactors.fullname" . -}}
{{- $issued := lookup "v1" "Secret" .Release.Namespace (include "kvactors.tlsSecret" .) -}}
{{- $full := printf "%s.%s" $name .Release.Namespace -}}
{{- if or $issued (not (include "kvactors.seesCluster" .)) -}}
  {{- dig "metadata" "annotations" "cert-manager.io/common-name" $name $issued -}}
{{- else if le (len $full) 64 -}}
  {{- $full -}}
{{- else -}}
  {{- printf "%s.%s" $name (sha256sum .Release.Namespace | trunc 11) -}}
{{- end -}}
{{- end -}}

{{/* "true" if lookup sees a cluster. Under helm template and Argo CD it does not. */}}
{{- define "kvactors.seesCluster" -}}
{{- if lookup "apps/v1" "StatefulSet" .Release.Namespace "" }}true{{ end -}}
{{- end -}}

{{/* The names of the members' volumes, as a JSON list. They outlast the StatefulSet and the release. */}}
{{- define "kvactors.volumes" -}}
{{- $names := list -}}
{{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items -}}
  {{- if and (regexMatch (printf "^data-%s-[0-9]+$" (include "kvactors.fullname" $)) .metadata.name) (not .metadata.deletionTimestamp) -}}
    {{- $names = append $names .metadata.name -}}
  {{- end -}}
{{- end -}}
{{- toJson $names -}}
{{- end -}}

{{/* Takes a list of the context and a pattern. It is not empty if a name in extraEnv matches. */}}
{{- define "kvactors.hasVariable" -}}
{{- range (first .).Values.extraEnv -}}
  {{- if regexMatch (last $) .name }}true{{ end -}}
{{- end -}}
{{- end -}}

{{/* Helm reads the numbers of a values file as floats, and would print a large one with an exponent. */}}
{{- define "kvactors.text" -}}
{{- if and (kindIs "float64" .) (eq (floor .) .) }}{{ int64 . }}{{ else }}{{ . }}{{ end -}}
{{- end -}}

{{/* The flags as a JSON object of texts. An empty value removes a flag, because helm upgrade --reuse-values ignores null. */}}
{{- define "kvactors.flags" -}}
{{- $flags := dict -}}
{{- range $flag, $value := .Values.flags -}}
  {{- if not (or (kindIs "invalid" $value) (eq (toString $value) "")) -}}
    {{- $_ := set $flags $flag (include "kvactors.text" $value) -}}
  {{- end -}}
{{- end -}}
{{- toJson $flags -}}
{{- end -}}

{{/* The bytes of a quantity such as 10Gi. */}}
{{- define "kvactors.bytes" -}}
{{- $text := include "kvactors.text" . -}}
{{- $units := dict "m" 0.001 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 -}}
{{- $unit := regexFind "[a-zA-Z]+$" $text -}}
{{- mulf (trimSuffix $unit $text | float64) (get $units $unit | default 1) | int64 -}}
{{- end -}}

{{/* The ports for clients, as a YAML list. */}}
{{- define "kvactors.clientPorts" -}}
- { name: client, port: 2379 }
{{- if .Values.consul.enabled }}
- { name: consul, port: 8500 }
- { name: dns-tcp, port: 8600 }
- { name: dns-udp, port: 8600, protocol: UDP }
{{- end }}
{{- if .Values.zookeeper.enabled }}
- { name: zookeeper, port: 2181, appProtocol: tcp }
{{- end }}
{{- end -}}
