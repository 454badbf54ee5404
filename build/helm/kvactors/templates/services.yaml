# DNS names of the members, by which they find each other before they are ready.
apiVersion: v1
kind: Service
{{ include "kvactors.metadata" (list . "") }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { {{ include "kvactors.selector" . }} }
  ports:
    - { name: client, port: 2379 }
    - { name: peer, port: 2380, appProtocol: tcp }  # an HTTP proxy, such as a mesh's sidecar, would break the streams
    - { name: metrics, port: 2381 }
---
# The address for clients: a member that is ready.
apiVersion: v1
kind: Service
{{ include "kvactors.metadata" (list . "-client") }}
spec:
  selector: { {{ include "kvactors.selector" . }} }
  ports:
    {{- include "kvactors.clientPorts" . | nindent 4 }}
