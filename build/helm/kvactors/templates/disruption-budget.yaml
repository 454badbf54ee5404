# A drain evicts one member at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "kvactors.metadata" (list . "") }}
spec:
  maxUnavailable: 1
  selector: { matchLabels: { {{ include "kvactors.selector" . }} } }
