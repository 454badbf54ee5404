{{/* The name of the chart's own Secret with the password of root. */}}
{{- define "kvactors.rootSecret" -}}
{{- include "kvactors.fullname" . }}-root
{{- end -}}

{{/* The name of the Secret from which the existing StatefulSet has its password, or nothing. */}}
{{- define "kvactors.mountedSecret" -}}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "kvactors.fullname" .) -}}
{{- range dig "spec" "template" "spec" "volumes" list $set -}}
  {{- $paths := list -}}
  {{- range (.secret).items }}{{ $paths = append $paths .path }}{{ end -}}
  {{- if and (eq .name "auth") (has "password" $paths) }}{{ .secret.secretName }}{{ end -}}
{{- end -}}
{{- end -}}

{{/*
Where the members get the password of root:
  existing   from auth.existingSecret
  own        from the chart's Secret
  extraEnv   from a variable in extraEnv
  none       nowhere
  unknown    a new release has found volumes, but no Secret. Their clients may have no password
Without auth.enabled, an existing store stays as it is, and a new one gets a password.
*/}}
{{- define "kvactors.passwordSource" -}}
{{- if .Values.auth.existingSecret -}}
  existing
{{- else if include "kvactors.hasVariable" (list . "^ETCD_ROOT_PASSWORD(_FILE)?$") -}}
  extraEnv
{{- else if kindIs "bool" .Values.auth.enabled -}}
  {{- .Values.auth.enabled | ternary "own" "none" -}}
{{- else if lookup "apps/v1" "StatefulSet" .Release.Namespace (include "kvactors.fullname" .) -}}
  {{- include "kvactors.mountedSecret" . | empty | ternary "none" "own" -}}
{{- else if lookup "v1" "Secret" .Release.Namespace (include "kvactors.rootSecret" .) -}}
  own
{{- else if include "kvactors.volumes" . | fromJsonArray -}}
  {{- .Release.IsUpgrade | ternary "none" "unknown" -}}
{{- else -}}
  own
{{- end -}}
{{- end -}}

{{/* The Secret's name and key as a JSON object, which is empty if the chart gives the members no password. */}}
{{- define "kvactors.password" -}}
{{- $own := dict "name" (include "kvactors.rootSecret" .) "key" "password" -}}
{{- $existing := dict "name" .Values.auth.existingSecret "key" .Values.auth.existingSecretKey -}}
{{- get (dict "own" $own "existing" $existing) (include "kvactors.passwordSource" .) | default dict | toJson -}}
{{- end -}}

{{/* Refuses values that would leave a new release open, or change the password of an existing one. */}}
{{- define "kvactors.checkPassword" -}}
{{- $source := include "kvactors.passwordSource" . -}}
{{- $name := include "kvactors.rootSecret" . -}}
{{- if and (eq $source "existing") (eq (toString .Values.auth.enabled) "false") -}}
  {{- fail "auth.existingSecret is given, but auth.enabled is false. Remove one of them" -}}
{{- else if eq $source "unknown" -}}
  {{- fail (printf "the volumes of %s exist, but not the Secret %s. Set auth.enabled=false if their clients have no password, auth.existingSecret if they have one, or auth.enabled=true to generate one" (include "kvactors.fullname" .) $name) -}}
{{- else if eq $source "own" -}}
  {{- $secret := lookup "v1" "Secret" .Release.Namespace $name -}}
  {{- $mounted := include "kvactors.mountedSecret" . -}}
  {{- if get (include "kvactors.flags" . | fromJson) "take-over-from" -}}
    {{- fail "a takeover copies etcd's users, so no password can be generated. Set auth.existingSecret to a Secret with the password of etcd's root, or auth.enabled=false if it has none" -}}
  {{- else if and $secret (not (dig "data" "password" "" $secret)) -}}
    {{- fail (printf "the Secret %s has no key \"password\". Add it, or set auth.existingSecret and auth.existingSecretKey" $name) -}}
  {{- else if and $mounted (ne $mounted $name) (not .Values.auth.enabled) -}}
    {{- fail (printf "the members have their password from the Secret %s. Set auth.existingSecret=%s, or auth.enabled=true to replace the password with that of %s" $mounted $mounted $name) -}}
  {{- else if and (eq $mounted $name) (not $secret) -}}
    {{- fail (printf "the Secret %s is missing, and a generated password would lock the clients out. Run kubectl create secret generic %s --from-literal=password=PASSWORD" $name $name) -}}
  {{- end -}}
{{- end -}}
{{- end -}}
