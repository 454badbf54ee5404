{{- /*
Helm does not manage a hook's objects, so no upgrade, rollback or uninstall changes this Secret, and it lasts as long as the volumes.
Without a cluster, each run would generate another password. The pods then wait until the user has created the Secret.
*/ -}}
{{- $isMissing := not (lookup "v1" "Secret" .Release.Namespace (include "kvactors.rootSecret" .)) -}}
{{- if and (eq (include "kvactors.passwordSource" .) "own") (include "kvactors.seesCluster" .) $isMissing }}
apiVersion: v1
kind: Secret
{{ include "kvactors.metadata" (list . "-root") }}
  annotations: { helm.sh/hook: "pre-install,pre-upgrade" }
data:
  password: {{ randAlphaNum 32 | b64enc | quote }}
{{- end }}
