{{/* The name of the StatefulSet and of the service for clients. It leaves room for the suffixes of Kubernetes. */}}
{{- define "synod.name" -}}
{{- ternary .Release.Name (printf "%s-synod" .Release.Name) (contains "synod" .Release.Name) | trunc 52 | trimSuffix "-" -}}
{{- end -}}

{{/* This name has the addresses of all members, and each member is POD.NAME. */}}
{{- define "synod.domain" -}}
{{ include "synod.name" . }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{/*
Data directories are refused under another token, so a release that is running keeps the one it has. The chart of 0.3.0
set none. Without access to the cluster, as in `helm template`, `lookup` finds nothing.
*/}}
{{- define "synod.token" -}}
{{- $token := printf "%s.%s" (include "synod.name" .) .Release.Namespace -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "synod.name" .) -}}
{{- $token = "synod-cluster" -}}
{{- range .spec.template.spec.containers -}}
{{- range .args -}}
{{- if hasPrefix "--initial-cluster-token=" . -}}
{{- $token = trimPrefix "--initial-cluster-token=" . -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- .Values.clusterToken | default $token -}}
{{- end -}}

{{/* Like other values that came after 0.3.0, this one is missing after `helm upgrade --reuse-values`. */}}
{{- define "synod.claim" -}}
{{ .Values.persistence.name | default "data" }}
{{- end -}}

{{/* Empty for the etcd server. */}}
{{- define "synod.isSql" -}}
{{- if eq (toString .Values.product) "sql" }}true{{ end -}}
{{- end -}}

{{- define "synod.clientPort" -}}
{{- if include "synod.isSql" . }}8080{{ else }}2379{{ end -}}
{{- end -}}

{{/* Where backups go, without a slash at the end. Empty if there are none. */}}
{{- define "synod.backups" -}}
{{ .Values.backup.url | default (ternary "" "/var/backups/synod" (empty .Values.backup.volume)) | trimSuffix "/" }}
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

{{/* What all containers have in common. It ends with the list of variables. */}}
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
  - { name: {{ include "synod.claim" . }}, mountPath: /var/lib/synod }
  - { name: tmp, mountPath: /tmp }
  - { name: peers, mountPath: /etc/synod/peers, readOnly: true }
  {{- if .Values.clients.tlsSecret }}
  - { name: clients, mountPath: /etc/synod/clients, readOnly: true }
  {{- end }}
  {{- if include "synod.isSql" . }}
  {{- /* With subPath, a change of the secret would not reach the pod. */}}
  - { name: tokens, mountPath: /etc/synod/tokens, readOnly: true }
  - { name: admin, mountPath: /etc/synod/admin, readOnly: true }
  {{- end }}
  {{- if .Values.backup.volume }}
  - { name: backups, mountPath: /var/backups/synod }
  {{- end }}
  {{- if and .isRestore .Values.restore.identitySecret }}
  - { name: identity, mountPath: /etc/synod/restore, readOnly: true }
  {{- end }}
{{- with .Values.backup.envSecret }}
envFrom:
  - secretRef: { name: {{ quote . }} }
{{- end }}
env:
  - name: POD_NAME
    valueFrom:
      fieldRef: { fieldPath: metadata.name }
{{- end -}}

{{/* The volumes of "synod.container", apart from that for the data. */}}
{{- define "synod.volumes" -}}
- name: tmp
  emptyDir: {}
- name: peers
  secret:
    secretName: {{ .Values.peers.tlsSecret | default .Values.peers.sharedSecret }}
{{- with .Values.clients.tlsSecret }}
- name: clients
  secret:
    secretName: {{ . }}
{{- end }}
{{- if include "synod.isSql" . }}
- name: tokens
  secret:
    secretName: {{ quote .Values.sql.tokenSecret }}
- name: admin
  secret:
    secretName: {{ quote .Values.sql.adminTokenSecret }}
{{- end }}
{{- if and .Values.restore.file .Values.restore.identitySecret }}
- name: identity
  secret:
    secretName: {{ .Values.restore.identitySecret }}
{{- end }}
{{- with .Values.backup.volume }}
- name: backups
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{- define "synod.check" -}}
{{- $product := .Values.product | default "etcd" -}}
{{- if not (has $product (list "etcd" "sql")) -}}
{{- fail "product must be etcd or sql" -}}
{{- end -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "synod.name" .) -}}
{{- $running := dig "metadata" "labels" "app.kubernetes.io/component" "" (first .spec.volumeClaimTemplates) | eq "sql" | ternary "sql" "etcd" -}}
{{- if ne $running $product -}}
{{- fail (printf "this release has product=%s, and no other can read its volumes: keep that value, or install another release" $running) -}}
{{- end -}}
{{- end -}}
{{- if include "synod.isSql" . -}}
{{- include "synod.checkSql" . -}}
{{- else if or (.Values.sql).tokenSecret (.Values.sql).adminTokenSecret -}}
{{- fail "the etcd server would ignore the tokens, and let everyone in: set product=sql" -}}
{{- end -}}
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
{{- if and .Values.backup.url (not (hasPrefix "s3://" .Values.backup.url)) -}}
{{- fail "backup.url must have the form s3://bucket/prefix/" -}}
{{- end -}}
{{- if and .Values.rescueClaim (or (not (include "synod.backups" .)) (gt (int .Values.replicas) 0)) -}}
{{- fail "rescueClaim needs backup.url or backup.volume, to which it saves, and replicas=0" -}}
{{- end -}}
{{- if and .Values.restore.file (not .Values.backup.volume) (not (hasPrefix "s3://" .Values.restore.file)) -}}
{{- fail "restore.file needs backup.volume, which has that file, or must be an s3:// URL" -}}
{{- end -}}
{{- end -}}
