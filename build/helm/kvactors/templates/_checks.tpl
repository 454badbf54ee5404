{{/* Refuses values that would lose data or the quorum. */}}
{{- define "kvactors.checks" -}}
{{- $count := int .Values.replicaCount -}}
{{- if lt $count 1 -}}
  {{- fail "replicaCount must be at least 1, or there is no quorum. To stop the members for a while, use kubectl scale" -}}
{{- else if eq $count 2 -}}
  {{- fail "replicaCount: two members lose the quorum whenever one of them restarts. Use 3, or 1 for a trial" -}}
{{- end -}}
{{- include "kvactors.checkStorage" . -}}
{{- include "kvactors.checkSecrets" . -}}
{{- include "kvactors.checkSettings" . -}}
{{- include "kvactors.checkUpgrade" . -}}
{{- end -}}

{{- define "kvactors.checkStorage" -}}
{{- if eq (toString .Values.persistence.enabled) "false" -}}
  {{- fail "persistence.enabled=false is not supported: without volumes, all data is lost when the pods are deleted together" -}}
{{- end -}}
{{- $quota := get .Values.flags "quota-backend-bytes" | default 0 | include "kvactors.text" | int64 | default 2147483648 -}}
{{- $needed := add (mul 3 $quota) 1073741824 -}}
{{- if lt (include "kvactors.bytes" .Values.persistence.size | int64) $needed -}}
  {{- fail (printf "persistence.size must be at least %dMi, three times the quota plus 1Gi: otherwise all disks can fill up together, and the members stop. Raise it, or lower flags.quota-backend-bytes" (div (add $needed 1048575) 1048576)) -}}
{{- end -}}
{{- with dig "limits" "memory" "" (.Values.resources | default dict) -}}
  {{- if lt (include "kvactors.bytes" . | int64) 134217728 -}}
    {{- fail "resources.limits.memory must be at least 128Mi: with less, the members are killed" -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{- define "kvactors.checkSecrets" -}}
{{- $tls := .Values.tls -}}
{{- $sources := list $tls.existingSecret $tls.issuerRef.name | compact | len -}}
{{- if and $tls.enabled (ne $sources 1) -}}
  {{- fail "tls.enabled needs either tls.existingSecret or tls.issuerRef.name" -}}
{{- else if and (not $tls.enabled) $sources -}}
  {{- fail "a certificate is given, but tls.enabled is false, and TLS cannot be turned on later" -}}
{{- end -}}
{{- if and .Values.backup.to (not (hasPrefix "s3://" .Values.backup.to)) -}}
  {{- fail "backup.to must be s3://BUCKET/PREFIX: a directory in a pod is lost with its data. For a shared volume, use flags.backup-to and extraVolumes" -}}
{{- end -}}
{{- if hasKey .Values.podLabels "app.kubernetes.io/name" -}}
  {{- fail "podLabels cannot set app.kubernetes.io/name: the members find each other by it" -}}
{{- end -}}
{{- end -}}

{{/* The same setting can be a flag, a variable or a HOCON key. */}}
{{- define "kvactors.checkSettings" -}}
{{- $reasons := dict
  "^force-new-cluster$" "each member would continue as a cluster of its own. See docs/operating/recovery.md"
  "^unsafe-no-fsync$" "a crash of a node would lose acknowledged writes"
  "^(data|wal)-dir$" "the data must stay on the member's volume"
  "^(config-file|conf-file|hocon)$" "it would replace the chart's settings. Use the values flags and hocon"
  "^(name|initial-(cluster|advertise).*|(listen|advertise)-(peer|client|metrics)-urls|discovery.*|scheme|pod-name(space)?)$" "the members find each other by the chart's names and ports"
  "^(manage-members|cluster-size|strict-reconfig-check|replica)$" "the voters must follow replicaCount, or scaling loses the quorum"
  "^(try-cluster|save-snapshot|version|help)$" "the pods would run no member"
-}}
{{- $settings := dict -}}
{{- range $flag, $_ := .Values.flags -}}
  {{- $_ := set $settings (print "flags." $flag) $flag -}}
{{- end -}}
{{- range .Values.extraEnv -}}
  {{- $flag := regexReplaceAll "^(ETCD_(CFG_)?|KV_)" .name "" | lower | replace "_" "-" -}}
  {{- if regexMatch "^(ETCD_.*|KV_.*|SCHEME|POD_NAME(SPACE)?)$" .name -}}
    {{- $_ := set $settings (print "extraEnv " .name) $flag -}}
  {{- end -}}
{{- end -}}
{{- range regexFindAll "force-new-cluster|unsafe-no-fsync|wal-dir" (regexReplaceAll "(?m)^\\s*(#|//).*" .Values.hocon "") -1 -}}
  {{- $_ := set $settings (print "hocon's " .) . -}}
{{- end -}}
{{- range $place, $flag := $settings -}}
  {{- range $pattern, $reason := $reasons -}}
    {{- if regexMatch $pattern $flag -}}
      {{- fail (printf "%s cannot be set: %s" $place $reason) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- range .Values.extraVolumeMounts -}}
  {{- if regexMatch "^/data(/member(/.*)?|/)?$" .mountPath -}}
    {{- fail (printf "extraVolumeMounts: %s would hide the member's data" .mountPath) -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* Compares the values with the running cluster. helm template has no cluster, so there lookup finds nothing. */}}
{{- define "kvactors.checkUpgrade" -}}
{{- $name := include "kvactors.fullname" . -}}
{{- $namespace := .Release.Namespace -}}
{{- range (lookup "apps/v1" "StatefulSet" $namespace "").items -}}
  {{- $owner := dig "metadata" "annotations" "kvactors/chart" "" . -}}
  {{- if eq .metadata.name $name -}}
    {{- include "kvactors.checkChanges" (list $ .) -}}
  {{- else if eq $owner (include "kvactors.owner" $) -}}
    {{- fail (printf "the name would change from %s to %s, which starts an empty cluster on new volumes. Set fullnameOverride=%s" .metadata.name $name .metadata.name) -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* Identifies this use of the chart, even beside another alias in the same release. */}}
{{- define "kvactors.owner" -}}
{{- .Release.Name }}/{{ .Chart.Name -}}
{{- end -}}

{{/* Takes a list of the context and the running StatefulSet. */}}
{{- define "kvactors.checkChanges" -}}
{{- $values := (first .).Values -}}
{{- $set := last . -}}
{{- $name := $set.metadata.name -}}
{{- $namespace := $set.metadata.namespace -}}
{{- if ne (toString $set.spec.serviceName) $name -}}
  {{- fail (printf "the StatefulSet %s is from another chart, and its data would not be used. See \"From Bitnami's chart\" in docs/operating/kubernetes.md" $name) -}}
{{- end -}}
{{- $hasTls := lookup "v1" "ConfigMap" $namespace (print $name "-tls") | empty | not -}}
{{- if ne $hasTls $values.tls.enabled -}}
  {{- fail "tls.enabled cannot change: the members keep their peer URLs, and would no longer reach each other. Install a second release, and let it take over the data" -}}
{{- end -}}
{{- $claim := (first $set.spec.volumeClaimTemplates).spec -}}
{{- $hasSize := eq (include "kvactors.bytes" $claim.resources.requests.storage) (include "kvactors.bytes" $values.persistence.size) -}}
{{- if not (and $hasSize (eq ($claim.storageClassName | default "") $values.persistence.storageClass)) -}}
  {{- fail (printf "Kubernetes cannot change the volumes of a StatefulSet. Enlarge the claims, run kubectl delete statefulset %s --cascade=orphan, and upgrade again" $name) -}}
{{- end -}}
{{- if lt (int $values.replicaCount) (int $set.spec.replicas) -}}
  {{- range until (int $values.replicaCount) -}}
    {{- $pod := printf "%s-%d" $name . -}}
    {{- $isReady := false -}}
    {{- range lookup "v1" "Pod" $namespace $pod | dig "status" "conditions" list -}}
      {{- $isReady = or $isReady (and (eq .type "Ready") (eq .status "True")) -}}
    {{- end -}}
    {{- if not $isReady -}}
      {{- fail (printf "replicaCount cannot be lowered while %s is not ready: the remaining members could lose the quorum" $pod) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- end -}}
