{{/* Refuses values that would lose data or the quorum. */}}
{{- define "kvactors.checks" -}}
{{- $count := int .Values.replicaCount -}}
{{- if lt $count 1 -}}
  {{- fail "replicaCount must be at least 1, or there is no quorum. To stop the members for a while, use kubectl scale" -}}
{{- else if eq $count 2 -}}
  {{- fail "replicaCount: two members lose the quorum whenever one of them restarts. Use 3, or 1 for a trial" -}}
{{- end -}}
{{- $name := include "kvactors.fullname" . -}}
{{- if not (regexMatch "^[a-z]([-a-z0-9]*[a-z0-9])?$" $name) -}}
  {{- fail (printf "%s cannot be the name of a Service: set fullnameOverride to lower-case letters, digits and dashes, with a letter first" $name) -}}
{{- end -}}
{{- include "kvactors.checkStorage" . -}}
{{- include "kvactors.checkSecrets" . -}}
{{- include "kvactors.checkSettings" . -}}
{{- include "kvactors.checkUpgrade" . -}}
{{- include "kvactors.checkPassword" . -}}
{{- end -}}

{{- define "kvactors.checkStorage" -}}
{{- if eq (toString .Values.persistence.enabled) "false" -}}
  {{- fail "persistence.enabled=false is not supported: without volumes, all data is lost when the pods are deleted together" -}}
{{- end -}}
{{- $flags := include "kvactors.flags" . | fromJson -}}
{{- if not (get $flags "quota-backend-bytes" | regexMatch "^[0-9]*$") -}}
  {{- fail "flags.quota-backend-bytes must be a number of bytes, from which the size of the volumes follows" -}}
{{- end -}}
{{- range $flag := list "backup-to" "backup-dir" -}}
  {{- if get $flags $flag | regexMatch "^/data(/|$)" -}}
    {{- fail (printf "flags.%s: a backup on the member's volume is lost with its data" $flag) -}}
  {{- end -}}
{{- end -}}
{{- $quota := get $flags "quota-backend-bytes" | int64 | default 2147483648 -}}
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
{{- $sources := list $tls.existingSecret ($tls.issuerRef).name | compact | len -}}
{{- if and $tls.enabled (ne $sources 1) -}}
  {{- fail "tls.enabled needs either tls.existingSecret or tls.issuerRef.name" -}}
{{- else if and (not $tls.enabled) $sources -}}
  {{- fail "a certificate is given, but tls.enabled is false, and TLS cannot be turned on later" -}}
{{- end -}}
{{- if and .Values.backup.to (not (hasPrefix "s3://" .Values.backup.to)) -}}
  {{- fail "backup.to must be s3://BUCKET/PREFIX: a directory in a pod is lost with its data. For a shared volume, use flags.backup-to and extraVolumes" -}}
{{- end -}}
{{- if hasKey (.Values.podLabels | default dict) "app.kubernetes.io/name" -}}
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
  "^(try-cluster|save-snapshot|version|help|h)$" "the pods would run no member"
  "^quota-(backend-)?bytes$" "use flags.quota-backend-bytes, which is checked against the size of the volumes"
-}}
{{- $settings := dict -}}
{{- range $flag, $_ := omit (include "kvactors.flags" . | fromJson) "quota-backend-bytes" -}}
  {{- $_ := set $settings (print "flags." $flag) $flag -}}
{{- end -}}
{{- range .Values.extraEnv -}}
  {{- $flag := regexReplaceAll "^(ETCD_(CFG_)?|KV_)" .name "" | lower | replace "_" "-" -}}
  {{- if regexMatch "^(ETCD_.*|KV_.*|SCHEME|POD_NAME(SPACE)?)$" .name -}}
    {{- $_ := set $settings (print "extraEnv " .name) $flag -}}
  {{- end -}}
{{- end -}}
{{- range regexFindAll "force-new-cluster|unsafe-no-fsync|wal-dir|quota-bytes" (regexReplaceAll "(?m)^\\s*(#|//).*" (.Values.hocon | default "") "") -1 -}}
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

{{/* Compares the values with the cluster. helm template has no cluster, so there lookup finds nothing. */}}
{{- define "kvactors.checkUpgrade" -}}
{{- $name := include "kvactors.fullname" . -}}
{{- $count := int .Values.replicaCount -}}
{{- $replicas := 0 -}}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items -}}
  {{- $owner := dig "metadata" "annotations" "kvactors/chart" "" . -}}
  {{- if eq .metadata.name $name -}}
    {{- include "kvactors.checkStatefulSet" (list $ .) -}}
    {{- $replicas = int .spec.replicas -}}
  {{- else if eq $owner (include "kvactors.owner" $) -}}
    {{- fail (printf "the name would change from %s to %s, which starts an empty cluster on new volumes. Set fullnameOverride=%s" .metadata.name $name .metadata.name) -}}
  {{- end -}}
{{- end -}}
{{- $claims := include "kvactors.volumes" . | fromJsonArray -}}
{{- $volumes := len $claims -}}
{{- range $claim := $claims -}}
  {{- $hasTls := eq (lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $claim | dig "metadata" "annotations" "kvactors/tls" "") "true" -}}
  {{- if ne $hasTls $.Values.tls.enabled -}}
    {{- fail (printf "tls.enabled must be %t, as when the volume %s was created: the members keep their peer URLs, and would not reach each other. To change it, install a second release, and let it take over the data" $hasTls $claim) -}}
  {{- end -}}
{{- end -}}
{{- $unready := include "kvactors.firstUnreadyPod" . -}}
{{- if and $unready (lt $count $replicas) -}}
  {{- fail (printf "replicaCount cannot be lowered while %s is not ready: the remaining members could lose the quorum" $unready) -}}
{{- else if and $unready (eq $replicas 0) (le (mul 2 $count) $volumes) -}}
  {{- fail (printf "there are volumes of %d stopped members, and %d could lack the quorum. Use replicaCount=%d, and lower it once the members are ready" $volumes $count (max $volumes 3)) -}}
{{- end -}}
{{- end -}}

{{/* Identifies this use of the chart, even beside another alias in the same release. */}}
{{- define "kvactors.owner" -}}
{{- .Release.Name }}/{{ .Chart.Name -}}
{{- end -}}

{{/* Takes a list of the context and the existing StatefulSet. */}}
{{- define "kvactors.checkStatefulSet" -}}
{{- $persistence := (first .).Values.persistence -}}
{{- $set := last . -}}
{{- $name := $set.metadata.name -}}
{{- if ne (toString $set.spec.serviceName) $name -}}
  {{- fail (printf "the StatefulSet %s is from another chart, and its data would not be used. See \"From Bitnami's chart\" in docs/operating/kubernetes.md" $name) -}}
{{- end -}}
{{- $claim := (first $set.spec.volumeClaimTemplates).spec -}}
{{- $recreate := printf "run kubectl delete statefulset %s --cascade=orphan, and repeat this upgrade" $name -}}
{{- if ne (include "kvactors.bytes" $claim.resources.requests.storage) (include "kvactors.bytes" $persistence.size) -}}
  {{- fail (printf "Kubernetes cannot change the volumes of a StatefulSet. Enlarge the claims, %s" $recreate) -}}
{{- else if ne ($claim.storageClassName | default "") ($persistence.storageClass | default "") -}}
  {{- fail (printf "Kubernetes cannot change the storage class of a StatefulSet. First %s. Then replace the volumes one at a time" $recreate) -}}
{{- end -}}
{{- end -}}

{{/* The name of the first of the replicaCount pods that is not ready, or nothing. */}}
{{- define "kvactors.firstUnreadyPod" -}}
{{- $unready := list -}}
{{- range until (int .Values.replicaCount) -}}
  {{- $pod := printf "%s-%d" (include "kvactors.fullname" $) . -}}
  {{- $isReady := false -}}
  {{- range lookup "v1" "Pod" $.Release.Namespace $pod | dig "status" "conditions" list -}}
    {{- $isReady = or $isReady (and (eq .type "Ready") (eq .status "True")) -}}
  {{- end -}}
  {{- if not $isReady -}}
    {{- $unready = append $unready $pod -}}
  {{- end -}}
{{- end -}}
{{- first $unready | default "" -}}
{{- end -}}
