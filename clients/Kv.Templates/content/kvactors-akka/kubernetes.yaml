# Three replicas, in the namespace of the store's kvactors.yaml:  kubectl apply -f kubernetes.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
  labels: &labels { app.kubernetes.io/name: shop }
spec:
  replicas: 3
  minReadySeconds: 5
  strategy:
    type: RollingUpdate
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }           # an old node leaves only after a new one has joined
  selector: { matchLabels: *labels }
  template:
    metadata:
      labels: *labels
    spec:
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - { maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: { matchLabels: *labels } }
      containers:
        - name: shop
          image: shop:1
          env:
            - { name: Store, value: "http://kvactors-0.kvactors:2379,http://kvactors-1.kvactors:2379,http://kvactors-2.kvactors:2379" }
            - { name: Kv__Client__User, value: root }           # a store without a password ignores these two
            - { name: Kv__Client__Password, valueFrom: { secretKeyRef: { name: kvactors-root, key: password, optional: true } } }
          ports:
            - { name: http, containerPort: 8080 }
            - { name: akka, containerPort: 4053 }
          startupProbe:
            httpGet: { path: /alive, port: http }
            periodSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: { path: /alive, port: http }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /ready, port: http }
            periodSeconds: 2
          lifecycle:
            preStop:                                            # the Service stops sending requests before the application gets SIGTERM
              exec: { command: [sleep, "5"] }
          resources:
            requests: { cpu: 250m, memory: 512Mi }
            limits: { memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
---
apiVersion: v1
kind: Service
metadata:
  name: shop
spec:
  selector: { app.kubernetes.io/name: shop }
  ports:
    - { name: http, port: 80, targetPort: http }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: shop
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app.kubernetes.io/name: shop } }
