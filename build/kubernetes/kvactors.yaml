# Three members of KvActors, with a password for the user root:
#   kubectl create secret generic kvactors-root --from-literal=password="$(openssl rand -hex 16)"
#   kubectl apply -f kvactors.yaml
# For a store without a password, delete the lines that are marked "root password".
# Set your image in the line "image:". With TLS, apply kvactors-tls.yaml first. docs/operating/kubernetes.md describes both.
# Generated from the Helm chart by build/helm/manifests.
---
# Only members reach the peer port.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: "kvactors"
  labels:
    app.kubernetes.io/name: "kvactors"
spec:
  # Policies add up, so this one must not open the client port of a pod without a password.
  podSelector: { matchLabels: { app.kubernetes.io/name: "kvactors", kvactors/password: "true" } }
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector: { matchLabels: { app.kubernetes.io/name: "kvactors" } }
    - ports:
        - { port: 2379, protocol: TCP }
    - ports:
        - { port: 2381, protocol: TCP }
---
# A drain evicts one member at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "kvactors"
  labels:
    app.kubernetes.io/name: "kvactors"
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app.kubernetes.io/name: "kvactors" } }
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "kvactors"
  labels:
    app.kubernetes.io/name: "kvactors"
---
# ETCD_ variables for all members.
apiVersion: v1
kind: ConfigMap
metadata:
  name: "kvactors"
  labels:
    app.kubernetes.io/name: "kvactors"
data:
  SCHEME: http
---
# The members may read the StatefulSet's replica count, and nothing else.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: "kvactors"
  labels:
    app.kubernetes.io/name: "kvactors"
rules:
  - { apiGroups: [apps], resources: [statefulsets], resourceNames: ["kvactors"], verbs: [get] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "kvactors"
  labels:
    app.kubernetes.io/name: "kvactors"
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: "kvactors" }
subjects:
  - { kind: ServiceAccount, name: "kvactors" }
---
# DNS names of the members, by which they find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: "kvactors"
  labels:
    app.kubernetes.io/name: "kvactors"
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: "kvactors" }
  ports:
    - { name: client, port: 2379 }
    - { name: peer, port: 2380, appProtocol: tcp }  # an HTTP proxy, such as a mesh's sidecar, would break the streams
    - { name: metrics, port: 2381 }
---
# The address for clients: a member that is ready.
apiVersion: v1
kind: Service
metadata:
  name: "kvactors-client"
  labels:
    app.kubernetes.io/name: "kvactors"
spec:
  selector: { app.kubernetes.io/name: "kvactors" }
  ports:
    - { name: client, port: 2379 }
---
# The pods wait until the Secret kvactors-root has the password of root, in the key "password".
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "kvactors"
  labels:
    app.kubernetes.io/name: "kvactors"
spec:
  serviceName: "kvactors"
  replicas: 3  # members join and leave one at a time
  podManagementPolicy: Parallel  # the first member needs a second one to get ready
  selector:
    matchLabels:
      app.kubernetes.io/name: "kvactors"
  template:
    metadata:
      labels:
        app.kubernetes.io/name: "kvactors"
        kvactors/password: "true"  # root password
      annotations:
        prometheus.io/port: "2381"
        prometheus.io/scrape: "true"
    spec:
      serviceAccountName: "kvactors"
      enableServiceLinks: false  # a Service named etcd would add ETCD_ variables
      terminationGracePeriodSeconds: 300  # a stop takes seconds, but on scale-down a member must leave the cluster first
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:  # on separate nodes where possible
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: { matchLabels: { app.kubernetes.io/name: "kvactors" } }
      containers:
        - name: kvactors
          image: "kvactors:0.5.0"
          imagePullPolicy: IfNotPresent
          command:
            - kvactors
            - --name=$(POD_NAME)
            - --data-dir=/data
            - --listen-client-urls=$(SCHEME)://0.0.0.0:2379
            - --advertise-client-urls=$(SCHEME)://$(POD_NAME).kvactors.$(POD_NAMESPACE).svc:2379
            - --listen-peer-urls=$(SCHEME)://0.0.0.0:2380
            - --initial-advertise-peer-urls=$(SCHEME)://$(POD_NAME).kvactors.$(POD_NAMESPACE).svc:2380
            - --initial-cluster=kvactors-0=$(SCHEME)://kvactors-0.kvactors.$(POD_NAMESPACE).svc:2380,kvactors-1=$(SCHEME)://kvactors-1.kvactors.$(POD_NAMESPACE).svc:2380,kvactors-2=$(SCHEME)://kvactors-2.kvactors.$(POD_NAMESPACE).svc:2380
            - --initial-cluster-token=$(POD_NAMESPACE)/kvactors
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --manage-members  # a member whose volume is lost is repaired
            - --cluster-size=statefulset/kvactors  # the number of members follows replicas above
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: POD_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: ETCD_ROOT_PASSWORD_FILE, value: /auth/password }  # root password
            - { name: ETCD_AUTO_COMPACTION_DEFAULT, value: auto }  # unless a mode or a retention is set
          envFrom:  # ETCD_ variables; a later source takes precedence
            - configMapRef: { name: "kvactors" }
            - configMapRef: { name: "kvactors-tls", optional: true }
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
            limits:
              memory: 2Gi
            requests:
              cpu: 250m
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tls, mountPath: /tls, readOnly: true }
            - { name: auth, mountPath: /auth, readOnly: true }  # root password
      volumes:
        - name: tls
          secret: { secretName: "kvactors-tls", optional: true, defaultMode: 0440 }
        - { name: auth, secret: { secretName: "kvactors-root", items: [{ key: "password", path: password }], defaultMode: 0440 } }  # root password
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }  # at least three times the store's quota, plus 1 GiB
