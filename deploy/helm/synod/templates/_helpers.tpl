{{/* The name of the StatefulSet and of the service for clients. It leaves room for the suffixes of Kubernetes. */}}
{{- define "synod.name" -}}
{{- ternary .Release.Name (printf "%s-synod" .Release.Name) (contains "synod" .Release.Name) | trunc 52 | trimSuffix "-" -}}
{{- end -}}

{{/* This name has the addresses of all members, and each member is POD.NAME. */}}
{{- define "synod.domain" -}}
{{ include "synod.name" . }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "synod.selector" -}}
app.kubernetes.io/name: synod
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "synod.labels" -}}
{{ include "synod.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end -}}

{{/* What the member and the restore have in common. It ends with the list of variables. */}}
{{- define "synod.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
resources: {{- toYaml .Values.resources | nindent 2 }}
securityContext:
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities:
    drop: [ALL]
volumeMounts:
  - { name: data, mountPath: /var/lib/synod }
  - { name: tmp, mountPath: /tmp }
  - { name: peers, mountPath: /etc/synod/peers, readOnly: true }
  {{- if .Values.clients.tlsSecret }}
  - { name: clients, mountPath: /etc/synod/clients, readOnly: true }
  {{- end }}
  {{- if .Values.backup.volume }}
  - { name: backups, mountPath: /var/backups/synod }
  {{- end }}
env:
  - name: POD_NAME
    valueFrom:
      fieldRef: { fieldPath: metadata.name }
{{- end -}}

{{- define "synod.check" -}}
{{- if not .Values.image.repository -}}
{{- fail "set image.repository to where you have pushed the image of deploy/Dockerfile" -}}
{{- end -}}
{{- if eq (empty .Values.peers.tlsSecret) (empty .Values.peers.sharedSecret) -}}
{{- fail "set either peers.tlsSecret or peers.sharedSecret, so that only members can join" -}}
{{- end -}}
{{- if and .Values.clients.requireCertificate (not .Values.clients.tlsSecret) -}}
{{- fail "clients.requireCertificate needs clients.tlsSecret" -}}
{{- end -}}
{{- if and (lt (int .Values.replicas) 1) (eq .Values.persistence.whenScaled "Delete") -}}
{{- fail "replicas=0 would delete all data: first upgrade with persistence.whenScaled=Retain" -}}
{{- end -}}
{{- if and .Values.restore.file (not .Values.backup.volume) -}}
{{- fail "restore.file needs backup.volume, which has that file" -}}
{{- end -}}
{{- end -}}
