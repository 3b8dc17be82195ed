# For clients: the members that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "synod.name" . }}
  labels: {{- include "synod.labels" . | nindent 4 }}
spec:
  selector: {{- include "synod.selector" . | nindent 4 }}
  ports:
    - { name: client, port: {{ include "synod.clientPort" . }}, targetPort: client }
---
# For members, which have to find each other before they can be ready, and for Prometheus.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "synod.name" . }}-peers
  labels: {{- include "synod.labels" . | nindent 4 }}
spec:
  clusterIP: None
  {{- /* This also keeps the name of a pod while it drains. */}}
  publishNotReadyAddresses: true
  selector: {{- include "synod.selector" . | nindent 4 }}
  ports:
    - { name: client, port: {{ include "synod.clientPort" . }}, targetPort: client }
    - { name: peer, port: 2380, targetPort: peer }
    - { name: metrics, port: 2381, targetPort: metrics }
