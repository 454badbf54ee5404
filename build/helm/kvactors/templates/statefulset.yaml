{{- include "kvactors.checks" . -}}
{{- $name := include "kvactors.fullname" . -}}
{{- $domain := printf "%s.$(POD_NAMESPACE).svc" $name -}}
{{- /* Always three, so that a change of replicaCount restarts no pod. --cluster-size decides which of them take part. */ -}}
{{- $initial := list -}}
{{- range until 3 -}}
{{- $initial = append $initial (printf "%s-%d=$(SCHEME)://%s-%d.%s:2380" $name . $name . $domain) -}}
{{- end -}}
{{- $flags := include "kvactors.flags" . | fromJson -}}
{{- $takesOver := get $flags "take-over-from" -}}
{{- $password := include "kvactors.password" . | fromJson -}}
{{- $annotations := .Values.podAnnotations | default dict | deepCopy -}}
{{- if or .Values.tls.enabled .Values.hocon -}}
{{- $_ := set $annotations "checksum/config" (list .Values.tls.clientAuth (include "kvactors.peerName" .) .Values.hocon | toJson | sha256sum) -}}
{{- end -}}
{{- if and $password (not (include "kvactors.seesCluster" .)) -}}
# The pods wait until the Secret {{ $password.name }} has the password of root, in the key "{{ $password.key }}".
{{ end -}}
apiVersion: apps/v1
kind: StatefulSet
{{ include "kvactors.metadata" (list . "") }}
  annotations: { kvactors/chart: {{ include "kvactors.owner" . | quote }} }
spec:
  serviceName: {{ $name | quote }}
  replicas: {{ int .Values.replicaCount }}  # members join and leave one at a time
  podManagementPolicy: Parallel  # the first member needs a second one to get ready
  selector:
    matchLabels:
      {{- include "kvactors.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "kvactors.selector" . | nindent 8 }}
        {{- if $password }}
        kvactors/password: "true"  # root password
        {{- end }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations:
        {{- toYaml $annotations | nindent 8 }}
    spec:
      serviceAccountName: {{ $name | quote }}
      enableServiceLinks: false  # a Service named etcd would add ETCD_ variables
      terminationGracePeriodSeconds: 300  # a stop takes seconds, but on scale-down a member must leave the cluster first
      {{- include "kvactors.podFields" . | nindent 6 }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      affinity:
        {{- with .Values.affinity }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        podAntiAffinity:  # on separate nodes where possible
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: { matchLabels: { {{ include "kvactors.selector" . }} } }
        {{- end }}
      containers:
        - name: kvactors
          {{- include "kvactors.image" . | nindent 10 }}
          command:
            - kvactors
            - --name=$(POD_NAME)
            - --data-dir=/data
            - --listen-client-urls=$(SCHEME)://0.0.0.0:2379
            - --advertise-client-urls=$(SCHEME)://$(POD_NAME).{{ $domain }}:2379
            - --listen-peer-urls=$(SCHEME)://0.0.0.0:2380
            - --initial-advertise-peer-urls=$(SCHEME)://$(POD_NAME).{{ $domain }}:2380
            - --initial-cluster={{ join "," $initial }}
            - --initial-cluster-token=$(POD_NAMESPACE)/{{ $name }}
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --manage-members  # a member whose volume is lost is repaired
            - --cluster-size=statefulset/{{ $name }}  # the number of members follows replicas above
            {{- if .Values.consul.enabled }}
            - --enable-consul
            - --listen-consul-urls=$(SCHEME)://0.0.0.0:8500
            - --listen-consul-dns=0.0.0.0:8600
            {{- end }}
            {{- if .Values.zookeeper.enabled }}
            - --enable-zookeeper
            - --listen-zookeeper-urls=$(SCHEME)://0.0.0.0:2181
            {{- end }}
            {{- with .Values.backup.to }}
            - {{ print "--backup-to=" . | quote }}
            {{- end }}
            {{- if .Values.backup.keySecret }}
            - --backup-key-file=/backup-keys/keys
            {{- end }}
            {{- if and $takesOver $password }}
            - --take-over-user=root
            - --take-over-password-file=/auth/password
            {{- end }}
            {{- range $flag, $value := $flags }}
            - {{ printf "--%s=%s" $flag $value | quote }}
            {{- end }}
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: POD_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            {{- if and $password (not $takesOver) }}
            - { name: ETCD_ROOT_PASSWORD_FILE, value: /auth/password }  # root password
            {{- end }}
            {{- if not (hasKey (.Values.flags | default dict) "auto-compaction-retention") }}
            - { name: ETCD_AUTO_COMPACTION_DEFAULT, value: auto }  # unless a mode or a retention is set
            {{- end }}
            {{- if .Values.hocon }}
            - { name: KV_HOCON, value: /hocon/kvactors.conf }
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          envFrom:  # ETCD_ variables; a later source takes precedence
            {{- with .Values.backup.existingSecret }}
            - secretRef: { name: {{ quote . }} }
            {{- end }}
            - configMapRef: { name: {{ $name | quote }} }
            - configMapRef: { name: "{{ $name }}-tls", optional: {{ not .Values.tls.enabled }} }
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
            - { name: metrics, containerPort: 2381 }
          startupProbe:  # loading gigabytes takes a while
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 1
            failureThreshold: 900
          livenessProbe:  # checks only this process: a missing leader causes no restart
            httpGet: { path: /livez, port: metrics }
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:  # there is a leader, and this member keeps up with it
            httpGet: { path: /readyz, port: metrics }
            periodSeconds: 2
            timeoutSeconds: 3
          resources:  # the member sizes itself for the memory limit: docs/operating/memory.md
            {{- toYaml .Values.resources | nindent 12 }}
          {{- include "kvactors.containerSecurity" . | nindent 10 }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tls, mountPath: /tls, readOnly: true }
            {{- if $password }}
            - { name: auth, mountPath: /auth, readOnly: true }  # root password
            {{- end }}
            {{- if .Values.backup.keySecret }}
            - { name: backup-keys, mountPath: /backup-keys, readOnly: true }
            {{- end }}
            {{- if .Values.hocon }}
            - { name: hocon, mountPath: /hocon, readOnly: true }
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: tls
          secret: { secretName: {{ include "kvactors.tlsSecret" . | quote }}, optional: {{ not .Values.tls.enabled }}, defaultMode: 0440 }
        {{- with $password }}
        - { name: auth, secret: { secretName: {{ quote .name }}, items: [{ key: {{ quote .key }}, path: password }], defaultMode: 0440 } }  # root password
        {{- end }}
        {{- with .Values.backup.keySecret }}
        - name: backup-keys
          secret: { secretName: {{ quote . }}, items: [{ key: keys, path: keys }], defaultMode: 0440 }
        {{- end }}
        {{- if .Values.hocon }}
        - name: hocon
          configMap: { name: "{{ $name }}-hocon" }
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
        {{- if .Values.tls.enabled }}
        annotations: { kvactors/tls: "true" }
        {{- end }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources: { requests: { storage: {{ .Values.persistence.size }} } }  # at least three times the store's quota, plus 1 GiB
