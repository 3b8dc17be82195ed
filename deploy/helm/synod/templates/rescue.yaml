{{- if .Values.rescueClaim }}
# Saves the data of a stopped member as a backup. That needs neither a majority nor a password.
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "synod.name" . }}-rescue
spec:
  restartPolicy: OnFailure
  automountServiceAccountToken: false
  enableServiceLinks: false
  securityContext: {{- toYaml .Values.podSecurityContext | nindent 4 }}
  {{- with .Values.image.pullSecrets }}
  imagePullSecrets: {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- range $key := list "serviceAccountName" "nodeSelector" "tolerations" }}
  {{- with get $.Values $key }}
  {{ $key }}: {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- end }}
  containers:
    - name: rescue
      {{- include "synod.container" . | nindent 6 }}
      args:
        - snapshot
        - save
        - "{{ if include "synod.isSql" . }}/var/backups/synod{{ else }}{{ include "synod.backups" . }}{{ end }}/{{ .Values.rescueClaim }}.snap{{ if .Values.backup.recipients }}.age{{ end }}"
        {{- with .Values.backup.recipients }}
        - --recipient={{ join "," . }}
        {{- end }}
        - --data-dir=/var/lib/synod/data
  volumes:
    - name: {{ include "synod.claim" . }}
      persistentVolumeClaim:
        claimName: {{ quote .Values.rescueClaim }}
    {{- include "synod.volumes" . | nindent 4 }}
{{- end }}
