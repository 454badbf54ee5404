# TLS for clients and members, from the secret kvactors-tls with the keys tls.crt, tls.key and ca.crt, as cert-manager writes them.
# Apply it BEFORE kvactors.yaml: members keep the URLs with which their cluster began.
#
# In a namespace other than default, put its name into ETCD_PEER_CERT_ALLOWED_HOSTNAME below.
# One certificate serves all members. It needs these names, with your namespace for NAMESPACE:
#   *.kvactors.NAMESPACE.svc, kvactors-client, kvactors-client.NAMESPACE, kvactors-client.NAMESPACE.svc, localhost
# Generated from the Helm chart by build/helm/manifests.
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: "kvactors-tls"
  labels:
    app.kubernetes.io/name: "kvactors"
data:
  SCHEME: https
  ETCD_CERT_FILE: /tls/tls.crt
  ETCD_KEY_FILE: /tls/tls.key
  ETCD_TRUSTED_CA_FILE: /tls/ca.crt
  ETCD_CLIENT_CERT_AUTH: "true"  # clients present a certificate; its common name is the user
  ETCD_PEER_CERT_FILE: /tls/tls.crt
  ETCD_PEER_KEY_FILE: /tls/tls.key
  ETCD_PEER_TRUSTED_CA_FILE: /tls/ca.crt
  ETCD_PEER_CLIENT_CERT_AUTH: "true"
  ETCD_PEER_CERT_ALLOWED_HOSTNAME: "kvactors-0.kvactors.default.svc"  # keeps out users, and the members of other namespaces
  ETCD_EXPERIMENTAL_PEER_SKIP_CLIENT_SAN_VERIFICATION: "true"  # a pod's address is in no certificate
  # For etcdctl inside a pod: kubectl exec kvactors-0 -- etcdctl endpoint status
  ETCDCTL_ENDPOINTS: https://localhost:2379
  ETCDCTL_CACERT: /tls/ca.crt
  ETCDCTL_CERT: /tls/tls.crt
  ETCDCTL_KEY: /tls/tls.key
