{{- include "synod.check" . -}}
{{- $name := include "synod.name" . -}}
{{- $domain := include "synod.domain" . -}}
{{- $isSql := include "synod.isSql" . -}}
{{- $clientPort := include "synod.clientPort" . -}}
{{- $token := printf "--initial-cluster-token=%s" (include "synod.token" .) | quote -}}
{{- $peerScheme := ternary "http" "https" (empty .Values.peers.tlsSecret) -}}
{{- $clientScheme := ternary "http" "https" (empty .Values.clients.tlsSecret) -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "synod.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ .Values.replicas }}
  # No member is ready before the first ones have all met.
  podManagementPolicy: Parallel
  persistentVolumeClaimRetentionPolicy:
    whenScaled: {{ .Values.persistence.whenScaled }}
    whenDeleted: Retain
  selector:
    matchLabels: {{- include "synod.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "synod.labels" . | nindent 8 }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      automountServiceAccountToken: false
      # A service named synod would add variables that look like settings.
      enableServiceLinks: false
      {{- if $isSql }}
      terminationGracePeriodSeconds: {{ add .Values.sql.shutdownDelaySeconds .Values.sql.shutdownTimeoutSeconds 15 }}
      {{- end }}
      securityContext: {{- toYaml .Values.podSecurityContext | nindent 8 }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- range $key := list "serviceAccountName" "priorityClassName" "nodeSelector" "tolerations" "topologySpreadConstraints" "affinity" }}
      {{- with get $.Values $key }}
      {{ $key }}: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- end }}
      {{- if not .Values.affinity }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "synod.selector" . | nindent 20 }}
      {{- end }}
      {{- if .Values.restore.file }}
      {{- $members := list }}
      {{- range until (int .Values.replicas) }}
      {{- $members = append $members (printf "%s-%d=%s://%s-%d.%s:2380" $name . $peerScheme $name . $domain) }}
      {{- end }}
      initContainers:
        - name: restore
          {{- include "synod.container" (dict "Values" .Values "Chart" .Chart "isRestore" true) | nindent 10 }}
          {{- if $isSql }}
          command:
            - sh
            - -ec
            - | {{- include "synod.restoreSql" . | nindent 14 }}
            - restore
          args:
          {{- else }}
          args:
            - snapshot
            - restore
          {{- end }}
            {{- if hasPrefix "s3://" .Values.restore.file }}
            - {{ quote .Values.restore.file }}
            {{- else }}
            - {{ printf "/var/backups/synod/%s" .Values.restore.file | quote }}
            {{- end }}
            {{- if .Values.restore.identitySecret }}
            - --identity=/etc/synod/restore/identity
            {{- end }}
            {{- if not $isSql }}
            - --name=$(POD_NAME)
            - --data-dir=/var/lib/synod/data
            - {{ $token }}
            - --initial-cluster={{ join "," $members }}
            - --bump-revision={{ int64 .Values.restore.bumpRevision }}
            - --mark-compacted
            - --skip-if-restored
            {{- with .Values.restore.revision }}
            - --revision={{ int64 . }}
            {{- end }}
            {{- end }}
      {{- end }}
      containers:
        - name: synod
          {{- include "synod.container" . | nindent 10 }}
          {{- if $isSql }}
            # As variables, these also serve commands such as `kubectl exec POD -- synod sql URL`.
            - { name: SYNOD_TOKEN_FILE, value: /etc/synod/tokens/tokens }
            - { name: SYNOD_ADMIN_TOKEN_FILE, value: /etc/synod/admin/token }
            {{- if .Values.clients.tlsSecret }}
            - { name: SYNOD_CACERT, value: /etc/synod/clients/ca.crt }
            {{- end }}
          args:
            - sql
            - serve
            - --shutdown-delay={{ .Values.sql.shutdownDelaySeconds }}s
            - --shutdown-timeout={{ .Values.sql.shutdownTimeoutSeconds }}s
          {{- else }}
            {{- with .Values.keepHistory }}
            # With etcd's prefix it is only a default, which extraArgs override.
            - { name: ETCD_AUTO_COMPACTION_RETENTION, value: {{ quote . }} }
            {{- end }}
            # For commands such as `kubectl exec POD -- synod member list`.
            - name: SYNOD_ENDPOINTS
              value: {{ $clientScheme }}://$(POD_NAME).{{ $domain }}:2379
            {{- if .Values.clients.tlsSecret }}
            - { name: SYNOD_CACERT, value: /etc/synod/clients/ca.crt }
            {{- end }}
            {{- if .Values.clients.requireCertificate }}
            - { name: SYNOD_CERT, value: /etc/synod/clients/tls.crt }
            - { name: SYNOD_KEY, value: /etc/synod/clients/tls.key }
            {{- end }}
          args:
            - serve
          {{- end }}
            - --name=$(POD_NAME)
            - --data-dir=/var/lib/synod/data
            {{- if not $isSql }}
            - {{ $token }}
            {{- end }}
            - --discover={{ $domain }}
            - --cluster-size={{ .Values.replicas }}
            - --listen-peer-urls={{ $peerScheme }}://0.0.0.0:2380
            - --initial-advertise-peer-urls={{ $peerScheme }}://$(POD_NAME).{{ $domain }}:2380
            - --listen-client-urls={{ $clientScheme }}://0.0.0.0:{{ $clientPort }}
            - --advertise-client-urls={{ $clientScheme }}://$(POD_NAME).{{ $domain }}:{{ $clientPort }}
            - --listen-metrics-urls=http://0.0.0.0:2381
            {{- if .Values.peers.tlsSecret }}
            - --peer-cert-file=/etc/synod/peers/tls.crt
            - --peer-key-file=/etc/synod/peers/tls.key
            - --peer-trusted-ca-file=/etc/synod/peers/ca.crt
            {{- else }}
            - --peer-secret-file=/etc/synod/peers/secret
            {{- end }}
            {{- if .Values.clients.tlsSecret }}
            - --cert-file=/etc/synod/clients/tls.crt
            - --key-file=/etc/synod/clients/tls.key
            {{- end }}
            {{- if .Values.clients.requireCertificate }}
            - --client-cert-auth
            - --trusted-ca-file=/etc/synod/clients/ca.crt
            {{- end }}
            {{- if include "synod.backups" . }}
            - {{ printf "--backup-dir=%s" (include "synod.backups" .) | quote }}
            {{- with .Values.backup.recipients }}
            - --backup-recipient={{ join "," . }}
            {{- end }}
            - --backup-interval={{ .Values.backup.interval }}
            - --backup-keep={{ .Values.backup.keep }}
            {{- with .Values.backup.logInterval }}
            - --backup-log-interval={{ . }}
            {{- end }}
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          ports:
            - { name: client, containerPort: {{ $clientPort }} }
            - { name: peer, containerPort: 2380 }
            - { name: metrics, containerPort: 2381 }
          startupProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: {{ div (int .Values.startupSeconds) 2 }}
          livenessProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 10
            timeoutSeconds: 15
            failureThreshold: 8
          readinessProbe:
            httpGet: { path: /readyz, port: metrics }
            periodSeconds: 5
            timeoutSeconds: 15
      volumes: {{- include "synod.volumes" . | nindent 8 }}
  volumeClaimTemplates:
    - metadata:
        name: {{ include "synod.claim" . }}
        {{- if $isSql }}
        # Kubernetes allows no change here, so it refuses another product even if Helm cannot ask which one runs.
        labels: { app.kubernetes.io/component: sql }
        {{- end }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size }}
